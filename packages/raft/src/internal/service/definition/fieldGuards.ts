/** A field that the library maintains, a queue or leases, is prepared for each handler and checked after it. */
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import * as SchemaAST from "effect/SchemaAST"
import { partsOf, some } from "../../schema/ast/schemaAst.ts"
import { isPair, unwrap } from "./handlerResult.ts"
import type { HostedService } from "./hostedService.ts"

export const annotation = "effect-raft/guard"

/** The members are methods, so that the guard of any field is a `FieldGuard<unknown>`. */
export interface FieldGuard<A = unknown> {
  /** Returns the value that the handler receives. */
  before(value: A, now: number): A
  /** Returns the value to store, if the handler has not returned `given`. Throws to fail the command. */
  after(field: string, given: A, returned: A | undefined): A
}

export type Guards = ReadonlyArray<readonly [field: string, guard: FieldGuard]>

/** The cast is safe: only the library sets the annotation. */
const guardOf = ({ annotations }: SchemaAST.AST) => annotations?.[annotation] as FieldGuard | undefined

/** Throws if such a field is anywhere but at the top of a struct, because no worker or holder could reach it. */
export const of = (id: string, state: SchemaAST.AST): Guards => {
  const refuse = (what: string, parts: ReadonlyArray<SchemaAST.AST>) => {
    if (!parts.some((part) => some(part, (each) => guardOf(each) !== undefined))) return []
    throw new TypeError(
      `${id}: ${what}. Declare the state as a Schema.Struct, not as a class, and each Leases.schema or ` +
        "Outbox.schema as a required field of it, as in Schema.Struct({ alive: Leases.schema(), mails: Mails }). " +
        "A stored state takes a new field from the initial state"
    )
  }
  if (state._tag !== "Objects" || guardOf(state) !== undefined) {
    return refuse("its queue or leases are not a field of a Schema.Struct", [state])
  }
  refuse("the state has a record of queues or leases", state.indexSignatures.map(({ type }) => type))
  return state.propertySignatures.flatMap(({ name, type }): Guards => {
    const field = String(name)
    const guard = guardOf(type)
    if (SchemaAST.isOptional(type)) return refuse(`the optional field ${field} has a queue or leases`, [type])
    refuse(`a queue or leases are nested in the field ${field}`, guard === undefined ? [type] : partsOf(type))
    return guard === undefined ? [] : [[field, guard]]
  })
}

type State = Readonly<Record<string, unknown>>

/** Returns the state for a handler, and a function that turns the handler's state into the one to store. */
const prepare = (guards: Guards, state: State, now: number) => {
  const given = { ...state }
  for (const [field, guard] of guards) given[field] = guard.before(state[field], now)
  // A handler must not change a frozen state in place, so it must not change the copy either.
  if (Object.isFrozen(state)) Object.freeze(given)
  const finish = (returned: unknown): unknown => {
    if (returned === given && Object.isFrozen(given)) return state
    // The runner of the handler explains a value that is no state.
    if (!Predicate.isObject(returned) || Predicate.isPromise(returned)) return returned
    const stored = { ...returned }
    for (const [field, guard] of guards) {
      const value = returned[field]
      stored[field] = value === given[field] ? state[field] : guard.after(field, given[field], value)
    }
    return stored
  }
  return [given, finish] as const
}

/** The replay check reads a handler's source text, and `timeReaders.ts` also its length. */
const disguised = <F extends object>(wrapper: F, handler: { readonly length: number }): F =>
  Object.defineProperties(wrapper, { length: { value: handler.length }, toString: { value: () => String(handler) } })

const aroundCommands = (guards: Guards, handlers: object, isGuarded: (name: string) => boolean): object =>
  Object.fromEntries(
    Object.entries(handlers).map(([name, handler]: [string, unknown]) => {
      if (typeof handler !== "function" || !isGuarded(name)) return [name, handler]
      const guarded = (state: State, payload: unknown, at: unknown, now: number) => {
        const [given, finish] = prepare(guards, state, now)
        const outcome: unknown = handler(given, payload, at, now)
        const pair = unwrap(outcome)
        if (!isPair(pair)) return outcome
        const stored = [finish(pair[0]), pair[1]]
        return pair === outcome ? stored : Result.succeed(stored)
      }
      return [name, disguised(guarded, handler)]
    })
  )

type OnDue = NonNullable<HostedService["onDue"]>

const aroundDue = (guards: Guards, onDue: OnDue): OnDue =>
  disguised((state: unknown, now: number) => {
    const [given, finish] = prepare(guards, Object(state), now)
    return finish(onDue(given, now))
  }, onDue)

/** The application's part of a field's command; see `LayerOptions.onOutcome`. */
export type OnOutcome = (state: unknown, outcome: object, now: number) => unknown

/** The state between two outcomes of one command is new, so the node has not frozen it yet. */
export const aroundOutcome = (guards: Guards, onOutcome: OnOutcome): OnOutcome => (state, outcome, now) => {
  const [given, finish] = prepare(guards, Object.freeze(Object(state)), now)
  return finish(onOutcome(given, outcome, now))
}

type Handlers = Pick<HostedService, "handlers" | "onDue" | "previousDue">

/**
 * Guards the application's handlers that return a state. `isGuarded` selects its commands by their names in the log.
 */
export const around = (guards: Guards, all: Handlers, isGuarded: (name: string) => boolean): Handlers => {
  const { handlers, onDue, previousDue } = all
  return guards.length === 0 ? all : {
    handlers: aroundCommands(guards, handlers, isGuarded),
    onDue: onDue && aroundDue(guards, onDue),
    previousDue: previousDue && { ...previousDue, onDue: previousDue.onDue && aroundDue(guards, previousDue.onDue) }
  }
}
