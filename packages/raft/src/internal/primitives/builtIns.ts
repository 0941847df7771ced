/**
 * Every change that effect-raft makes to a built-in. SECURITY.md lists them. Outside a handler and a stored value, each
 * built-in behaves as before.
 */
import * as PackageCopies from "../../shared/PackageCopies.ts"
import { running, using } from "./handlerInputs.ts"
import { tryOr } from "./resourceErrors.ts"

type Method = (this: unknown, ...args: ReadonlyArray<unknown>) => unknown

/** Runs instead of `real`, and calls it with `Reflect.apply(real, self, args)`. */
type Around = (real: Method, self: unknown, args: ReadonlyArray<unknown>) => unknown

/**
 * Wraps a method in place, so that code that has kept its owner calls the wrapper too. The wrapper is a proxy, which
 * has the properties of the method. Returns false if the runtime lacks the method, or has frozen its built-ins.
 */
export const wrap = (owner: object, name: string, around: Around): boolean => {
  const real: unknown = Reflect.getOwnPropertyDescriptor(owner, name)?.value
  return typeof real === "function" &&
    Reflect.defineProperty(owner, name, { value: new Proxy(real, { apply: around }) })
}

/** The optional globals, which this package has no types for. */
const globals: {
  Date: unknown
  readonly crypto?: object
  readonly process?: { readonly getBuiltinModule?: (id: string) => Readonly<Record<string, unknown>> | undefined }
  readonly Temporal?: TemporalApi
} = Object(globalThis)

/** The edge runtime of Next.js has a `process` whose functions throw. */
const nodeModule = (name: string) => tryOr(() => globals.process?.getBuiltinModule?.(`node:${name}`), undefined)

/** What all copies of the package share. The realms of a process, such as Jest's test files, have one `node:crypto`. */
interface Shared {
  /** The owners whose methods are wrapped, and the wrappers of `Math.random`, which tests often replace. */
  readonly wrapped: WeakSet<object>
  draws: number
}

let known: Shared | undefined

const shared = (): Shared =>
  known ??= PackageCopies.stateOf(
    [nodeModule("crypto")].find(Object.isExtensible) ?? globalThis,
    "builtIns",
    () => ({ wrapped: new WeakSet(), draws: 0 })
  )

/** Calls `wrapAll` once for the object that owns the method. A prototype of fake timers only inherits it. */
const once = (object: object | null | undefined, method: string, wrapAll: (owner: object) => void): void => {
  if (object === undefined || object === null || shared().wrapped.has(object)) return
  if (!Object.hasOwn(object, method)) return once(Reflect.getPrototypeOf(object), method, wrapAll)
  shared().wrapped.add(object)
  wrapAll(object)
}

// Random values

/** The number of calls of random functions in this process, since `countDraws`. */
export const draws = (): number => shared().draws

/** A run has only this many biased draws, because a loop may draw until it gets another value. */
const biasedDraws = 8

/** The biased draws of a run are this far apart, because a handler may use them as temporary keys. */
const biasStep = 2 ** -13

/** Runs synchronous work whose first results of `Math.random` are close to 0, or close to 1. */
export const biased = <A>(isHigh: boolean, work: () => A): A => using({ bias: { isHigh, drawn: 0 } }, work)

/** A proxy would slow down the hot loops of the whole process. */
const wrapMathRandom = (counter: Shared): void => {
  // oxlint-disable-next-line no-restricted-properties
  const real = Math.random
  if (counter.wrapped.has(real)) return
  const random = () => {
    counter.draws++
    const { bias } = running
    if (bias === undefined || bias.drawn >= biasedDraws) return real()
    const small = (1 + real()) / 2 ** 20 + bias.drawn++ * biasStep
    return bias.isHigh ? 1 - small : small
  }
  counter.wrapped.add(random)
  Reflect.defineProperty(Math, "random", { value: Object.defineProperty(random, "name", { value: real.name }) })
}

/** These wrappers only count. They never read, keep or change an argument or a result. */
const wrapCrypto = (owner: object, counter: Shared): void => {
  const names = ["randomUUID", "randomUUIDv7", "randomBytes", "randomInt", "randomFillSync", "getRandomValues"]
  for (const name of [...names, "generateKeySync", "generateKeyPairSync"]) {
    wrap(owner, name, (real, self, args) => {
      counter.draws++
      return Reflect.apply(real, self, args)
    })
  }
}

/** Gives the wrappers to the named imports of `node:crypto`. Node can only update those of all its modules together. */
const updateNamedImports = (): void => {
  const isFake = (timer: unknown) => typeof timer === "function" && timer.name !== "setTimeout"
  const sync = nodeModule("module")?.syncBuiltinESMExports
  // The imports of `node:timers` would keep a fake timer after its removal.
  if (typeof sync !== "function" || isFake(nodeModule("timers")?.setTimeout)) return
  // A runtime that imitates Node may have only a stub.
  tryOr(() => sync(), undefined)
}

/** Counts the calls of `Math.random`, and of the synchronous random functions of Web Crypto and `node:crypto`. */
export const countDraws = (): void => {
  const counter = shared()
  wrapMathRandom(counter)
  once(globals.crypto, "getRandomValues", (owner) => wrapCrypto(owner, counter))
  once(nodeModule("crypto"), "randomBytes", (owner) => {
    wrapCrypto(owner, counter)
    updateNamedImports()
  })
}

// The clock

interface Zoned {
  readonly toPlainDateTime: () => unknown
  readonly toPlainDate: () => unknown
  readonly toPlainTime: () => unknown
}

interface TemporalApi {
  readonly Now: { readonly timeZoneId: () => string }
  readonly Instant: {
    readonly fromEpochMilliseconds: (millis: number) => { readonly toZonedDateTimeISO: (zone: unknown) => Zoned }
  }
}

// oxlint-disable-next-line no-restricted-properties
const currentDate = (): number => Date.now()

const wrapTemporal = (owner: object, { Instant, Now }: TemporalApi): void => {
  const instant = () => Instant.fromEpochMilliseconds(currentDate())
  const zonedDateTimeISO = (zone: unknown = Now.timeZoneId()) => instant().toZonedDateTimeISO(zone)
  const inHandler = {
    instant,
    zonedDateTimeISO,
    plainDateTimeISO: (zone: unknown) => zonedDateTimeISO(zone).toPlainDateTime(),
    plainDateISO: (zone: unknown) => zonedDateTimeISO(zone).toPlainDate(),
    plainTimeISO: (zone: unknown) => zonedDateTimeISO(zone).toPlainTime()
  }
  for (const [name, read] of Object.entries(inHandler)) {
    wrap(owner, name, (real, self, args) => running.readDate ? read(args[0]) : Reflect.apply(real, self, args))
  }
}

const wrapDateTimeFormat = (prototype: object): void => {
  const withDate: Around = (real, self, args) =>
    Reflect.apply(real, self, running.readDate && args[0] === undefined ? [currentDate()] : args)
  wrap(prototype, "formatToParts", withDate)
  // `format` is a getter, which always returns the same bound function for one formatter.
  const getter = Reflect.getOwnPropertyDescriptor(prototype, "format")?.get
  const wrappers = new WeakMap<object, unknown>()
  const apply: Around = (real, self, args) => {
    const bound = Reflect.apply(real, self, args)
    if (typeof bound !== "function") return bound
    if (!wrappers.has(bound)) wrappers.set(bound, new Proxy(bound, { apply: withDate }))
    return wrappers.get(bound)
  }
  if (getter !== undefined) Reflect.defineProperty(prototype, "format", { get: new Proxy(getter, { apply }) })
}

/** Makes `Temporal.Now` and `Intl.DateTimeFormat` ask `Date.now` while a handler runs. */
export const followDate = (): void => {
  const { Temporal } = globals
  if (Temporal !== undefined) once(Temporal.Now, "instant", (owner) => wrapTemporal(owner, Temporal))
  once(globalThis.Intl?.DateTimeFormat.prototype, "formatToParts", wrapDateTimeFormat)
}

/** A `Date` class that asks `Real.now` for the time. Its instances are those of the real class. */
const dateClassOver = (Real: DateConstructor): unknown => {
  function StandIn(...args: ReadonlyArray<number>) {
    if (new.target === undefined) return String(new Real(Real.now()))
    const given = args.length === 0 ? [Real.now()] : args
    if (new.target !== StandIn) return Reflect.construct(Real, given, new.target)
    if (given.length > 1) return Reflect.construct(Real, given)
    return new Real(given[0] ?? (given[0] === null && !running.invalidatesNull ? 0 : Number.NaN))
  }
  StandIn.prototype = Real.prototype
  Object.defineProperties(StandIn, { name: { value: Real.name }, length: { value: Real.length } })
  return Object.setPrototypeOf(StandIn, Real)
}

/** The replacements for one `Date`. A library that is loaded by a handler may keep them. */
interface StandIns {
  readonly Real: DateConstructor
  readonly realNow: () => number
  readonly Date: unknown
  readonly now: () => number
}

let standIns: StandIns | undefined

/** A test may install another `Date` at any time, such as that of fake timers. */
const currentStandIns = (): StandIns => {
  const Real = Date
  const realNow = Real.now
  if (standIns?.Real === Real && standIns.realNow === realNow) return standIns
  // Fake timers and polyfills also bring their own `Temporal`.
  followDate()
  const processNow = () => realNow.call(Real)
  return standIns = {
    Real,
    realNow,
    Date: dateClassOver(Real),
    now: () => running.readDate?.(processNow) ?? processNow()
  }
}

/**
 * Makes `Date.now` ask `Inputs.readDate` during synchronous work, unless the runtime has frozen its built-ins.
 * `new Date()` needs `replacesClass`, which misleads a library that has kept the class.
 */
export const replacingDate = <A>(work: () => A, replacesClass: boolean): A => {
  if (Object.isFrozen(Date)) return work()
  const { Date: StandIn, now, Real, realNow } = currentStandIns()
  const prototype: { constructor: unknown } = Real.prototype
  const { constructor } = prototype
  Real.now = now
  // Some libraries compare `value.constructor` with `Date`.
  if (replacesClass) globals.Date = prototype.constructor = StandIn
  try {
    return work()
  } finally {
    globals.Date = Real
    prototype.constructor = constructor
    Real.now = realNow
  }
}

/**
 * Makes the setters of all dates call `check` first, which throws for a stored date. Returns false as `wrap` does,
 * whose proxies would double the time of each call.
 */
export const guardDateSetters = (
  prototype: object,
  names: ReadonlyArray<string>,
  check: (date: unknown, name: string) => void
): boolean =>
  names.every((name) => {
    const real: Method = Reflect.get(prototype, name)
    const setter: Method = function(...args) {
      check(this, name)
      return Reflect.apply(real, this, args)
    }
    const value = Object.defineProperties(setter, { name: { value: name }, length: { value: real.length } })
    return Reflect.defineProperty(prototype, name, { value })
  })
