/**
 * A view of a sealed state, which records the topics that one run of a query reads.
 *
 * The state, each sorted map or table, and each struct on the way to one are replaced by proxies. Any other value is
 * passed as it is, and counts as read whole.
 *
 * Each run needs a new view, or a helper that caches by a table's identity would hide its reads. Comparing identities
 * gives the same result as on the state, because normalization leaves no struct or map in two places, or in a constant.
 */
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import { NodeInspectSymbol } from "effect/Inspectable"
import * as Schema from "effect/Schema"
import { isObject } from "../../schema/ast/shape.ts"
import { effectFieldsOf } from "../../schema/values/fieldNames.ts"
import { isCollection } from "../../schema/values/isCollection.ts"
import { isPlainValue } from "../../schema/values/plainData.ts"
import { wrappedIn } from "../../schema/values/wrappedValues.ts"
import * as StandIn from "../../sortedMap/standIn.ts"
import * as Topics from "./topics.ts"

/** Beyond this number of topics, a run depends on whole maps and structs. */
const maxTopics = 1024

/** The number of fields among which `leadsToMap` searches. */
const maxSearched = 64

const leadsToMap = (value: unknown): boolean => {
  const values = [value]
  for (const each of values) {
    if (Topics.isMap(each)) return true
    if (!Topics.isStruct(each)) continue
    for (const name in each) if (values.push(each[name]) > maxSearched) break
    values.length = Math.min(values.length, maxSearched)
  }
  return false
}

const isKeyed = (value: unknown): boolean =>
  Topics.isMap(value) || value instanceof Map || HashMap.isHashMap(value) || HashSet.isHashSet(value)

/** The values in an object of a result. Undefined if it may hide some, as an iterator or a private field does. */
const contentOf = (value: object): Iterable<unknown> | undefined => {
  if (isCollection(value)) return value
  if (ArrayBuffer.isView(value) || value instanceof Intl.DateTimeFormat) return []
  if (Topics.isStruct(value)) return Reflect.ownKeys(value).map((name) => Reflect.get(value, name))
  const wrapped = wrappedIn(value) ?? effectFieldsOf(value)?.map((name) => Reflect.get(value, name))
  if (wrapped !== undefined) return wrapped
  const isDeclaredError = value instanceof Error && Schema.isSchema(value.constructor)
  return isDeclaredError || isPlainValue(value) ? Object.values(value) : undefined
}

export class StateView {
  readonly state: unknown
  readonly topics = new Set<string>()
  /** The paths of the proxies. */
  readonly opened = new Set<string>()
  /** The paths whose proxies have been of no use, because the run has read their values whole. */
  readonly whole = new Set<string>()
  /** Whether the run has read a whole map. */
  isBroad = false
  readonly #plain: ReadonlySet<string>
  readonly #proxies = new Map<unknown, string>()
  readonly #passed = new Set<unknown>()
  /** The paths whose proxies may have changed the result. */
  readonly #exposed = new Set<string>()

  /** The values at the paths in `plain` get no proxy. */
  constructor(state: unknown, plain: ReadonlySet<string>) {
    this.#plain = plain
    this.state = this.#read(Topics.root, state)
  }

  /**
   * Returns the paths that need another run without their proxies. A result must hold no proxy, because reads after
   * the run are not recorded.
   */
  exposedBy(result: unknown): ReadonlyArray<string> {
    // A query that has read nothing may have caught the error with which `structuredClone` rejects a proxy.
    if (this.#proxies.size === 1 && this.topics.size === 1) return [Topics.root]
    const parts = new Set([result])
    for (const part of parts) {
      const path = this.#proxies.get(part)
      if (path !== undefined) this.#exposed.add(path)
      if (path !== undefined || this.#passed.has(part)) continue
      const content = isObject(part) ? contentOf(part) : typeof part === "function" ? undefined : []
      if (content === undefined) return [Topics.root]
      for (const each of content) if (isObject(each) || typeof each === "function") parts.add(each)
    }
    return [...this.#exposed]
  }

  #read(path: string, value: unknown): unknown {
    const isPlain = this.#plain.has(path)
    if (!isPlain && Topics.isMap(value)) {
      const onRead: StandIn.OnRead = (part) => {
        this.#record(path, part === undefined ? path : Topics.part(path, part))
        this.isBroad ||= this.whole.has(path)
      }
      return this.#open(path, StandIn.make(value, onRead))
    }
    if (!isPlain && Topics.isStruct(value) && (path === Topics.root || leadsToMap(value))) {
      return this.#open(path, this.#structAt(path, value))
    }
    if (isPlain) this.whole.add(path)
    this.isBroad ||= isPlain || isKeyed(value)
    this.topics.add(path)
    this.#passed.add(value)
    return value
  }

  #open(path: string, proxy: object): object {
    this.opened.add(path)
    this.topics.add(Topics.replaced(path))
    this.#proxies.set(proxy, path)
    return proxy
  }

  #record(path: string, topic: string): void {
    const isWhole = topic === path || this.topics.size >= maxTopics
    this.topics.add(isWhole ? path : topic)
    if (isWhole) this.whole.add(path)
  }

  #structAt(path: string, struct: Topics.Struct): object {
    const fields = new Map<string, unknown>()
    const get = (name: string | symbol): unknown => {
      if (typeof name === "symbol") return Reflect.get(struct, name)
      if (fields.has(name)) return fields.get(name)
      const isFull = this.topics.size >= maxTopics
      if (isFull) this.#record(path, path)
      fields.set(name, isFull ? struct[name] : this.#read(Topics.field(path, name), struct[name]))
      return fields.get(name)
    }
    const listed = () => {
      this.#record(path, Topics.names(path))
      return struct
    }
    const inspected = () => {
      this.#record(path, path)
      return struct
    }
    const expose = () => {
      this.#exposed.add(path)
      return false
    }
    // A frozen target would have to return its own fields. Node's `inspect` bypasses the traps, and sees the target.
    return new Proxy(
      { [NodeInspectSymbol]: inspected },
      {
        get: (_, name) => get(name),
        has: (_, name) => name in listed(),
        ownKeys: () => Reflect.ownKeys(listed()),
        getOwnPropertyDescriptor: (_, name) => {
          const found = Reflect.getOwnPropertyDescriptor(listed(), name)
          return found && { ...found, value: get(name), configurable: true }
        },
        getPrototypeOf: () => Reflect.getPrototypeOf(struct),
        isExtensible: () => !expose(),
        set: expose,
        defineProperty: expose,
        deleteProperty: expose,
        preventExtensions: expose,
        setPrototypeOf: expose
      }
    )
  }
}
