/** Collects the values that a command reveals: in its reply, its payload, the results of queries, and the state. */
import type { Description } from "effect-raft/Replicated"
import * as Arbitrary from "effect/Arbitrary"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Random from "effect/Random"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type { Node } from "./machineNode.ts"
import { fieldsOf, PayloadVariants } from "./payloadVariants.ts"
import type { Step } from "./randomCommands.ts"
import { type Leaf, leavesOf, ValuePool } from "./valuePool.ts"
import { pick } from "./values/randomChoice.ts"

type Codec = Schema.Codec<unknown, unknown>

/** The maximum number of queries after a command. */
const maxQueries = 8

/** The largest number in a query's payload, because a handler may loop up to it. */
const maxQueryNumber = 100_000

/** Returns a function that lists the leaves of a value. An invalid value has none. */
const readerOf = (schema: Codec): (value: unknown) => ReadonlyArray<Leaf> => {
  const encode = Schema.encodeUnknownOption(Schema.toCodecJson(schema))
  const fields = fieldsOf(schema)
  return (value) => Option.match(encode(value), { onNone: () => [], onSome: (json) => leavesOf(json, fields) })
}

/** Like `readerOf`, for the return value of a query. With declared errors, that may be a `Result`. */
const queryReaderOf = (success: Codec, error: Codec | undefined): Query["read"] => {
  const onSuccess = readerOf(success)
  if (error === undefined) return onSuccess
  const onFailure = readerOf(error)
  return (value) => Result.isResult(value) ? Result.match(value, { onFailure, onSuccess }) : onSuccess(value)
}

interface Query {
  readonly name: string
  readonly samples: ReadonlyArray<unknown>
  readonly variants: PayloadVariants
  readonly decode: (json: unknown) => Option.Option<unknown>
  readonly read: (result: unknown) => ReadonlyArray<Leaf>
}

/** Prepares the queries of a version. Omits those whose schema generates no payloads. */
const queriesOf = ({ queries = {} }: Description, random: Random.Random): Effect.Effect<ReadonlyArray<Query>> => {
  const prepare = Effect.fnUntraced(function*(name: string, payload: Codec, success: Codec, error?: Codec) {
    const codec = Schema.toCodecJson(payload)
    const seed = Math.floor(random.nextDoubleUnsafe() * 2 ** 30)
    const values = yield* Arbitrary.sampleEffect(Arbitrary.schema(payload), { count: 5, seed })
    const samples = values.flatMap((value) => Option.toArray(Schema.encodeUnknownOption(codec)(value)))
    const variants = new PayloadVariants(payload, random)
    return [{ name, samples, variants, decode: Schema.decodeUnknownOption(codec), read: queryReaderOf(success, error) }]
  })
  return Effect.map(
    Effect.forEach(
      Object.entries(queries),
      ([name, { error, payload, success }]) =>
        prepare(name, payload, success, error).pipe(
          Effect.catchDefect(() => Effect.succeed([])),
          Effect.orElseSucceed(() => [])
        )
    ),
    (lists) => lists.flat()
  )
}

/** A command that a node has just applied, as command number `steps`. */
export interface Applied {
  readonly step: Step
  readonly reply: unknown
  readonly hasChanged: boolean
  readonly steps: number
  readonly now: number
}

export class Observer {
  private readonly version: Description
  private readonly pool: ValuePool
  private readonly queries: ReadonlyArray<Query>
  private readonly random: Random.Random
  /** The values in the state after the previous command. */
  private stored: ReadonlySet<Leaf["value"]> = new Set()
  /** The values in each query's previous result. */
  private readonly returned = new Map<Query, ReadonlySet<Leaf["value"]>>()

  private constructor(version: Description, pool: ValuePool, queries: ReadonlyArray<Query>, random: Random.Random) {
    this.version = version
    this.pool = pool
    this.queries = queries
    this.random = random
  }

  static make(version: Description, pool: ValuePool, random: Random.Random): Effect.Effect<Observer> {
    return Effect.map(queriesOf(version, random), (queries) => new Observer(version, pool, queries, random))
  }

  /** Adds the values of a command to the pool. Without a command, adds the values of the node's current state. */
  readonly observe = Effect.fnUntraced({ self: this }, function*(node: Node, state: string, applied?: Applied) {
    const own = applied === undefined ? [] : this.valuesOf(applied)
    const stored = this.newInState(state)
    // Queries need the command's values in their payloads.
    const recent = new ValuePool(this.random)
    recent.add([...own, ...stored])
    const returned: Array<Leaf> = []
    const first = Math.floor(this.random.nextDoubleUnsafe() * this.queries.length)
    for (const query of [...this.queries.slice(first), ...this.queries.slice(0, first)].slice(0, maxQueries)) {
      returned.push(...yield* this.newInResult(node, query, recent, applied))
    }
    const known = new Set(own.map(({ value }) => value))
    this.pool.add([...own, ...[...returned, ...stored].filter(({ value }) => !known.has(value))])
  })

  private valuesOf({ hasChanged, reply, step }: Applied): ReadonlyArray<Leaf> {
    const { version } = this
    const command = version.commands?.[step.name]
    const [schema, value] = version.isError?.(reply) ? [command?.error, reply.error] : [command?.success, reply]
    const replied = readerOf(schema ?? Schema.Never)(value)
    // A command without an effect can still reveal an ID, but its other values would only dilute the pool.
    if (!hasChanged) return replied.filter((leaf) => !this.pool.has(leaf))
    return [...replied, ...leavesOf(step.json, fieldsOf(step.writer.version.payloads[step.name] ?? Schema.Never))]
  }

  /** A description has no state schema, so field names count as record keys. Each is new only once. */
  private newInState(state: string): ReadonlyArray<Leaf> {
    const leaves = leavesOf(JSON.parse(state), new Set())
    const before = this.stored
    this.stored = new Set(leaves.map(({ value }) => value))
    return leaves.filter(({ value }) => !before.has(value))
  }

  private readonly newInResult = Effect.fnUntraced(
    { self: this },
    function*(node: Node, query: Query, recent: ValuePool, applied?: Applied) {
      const { decode, name, read, samples, variants } = query
      const json = variants.ofRandom(pick(samples, this.random), recent.source(), 0.7)
      const isHuge = ({ value }: Leaf) => typeof value === "number" && Math.abs(value) > maxQueryNumber
      const payload = leavesOf(json, variants.fields).some(isHuge) ? Option.none() : decode(json)
      if (Option.isNone(payload)) return []
      const result = yield* node.query(name, payload.value, applied?.steps ?? 0, applied?.now ?? 0)
      const leaves = Option.toArray(result).flatMap(read)
      const before = this.returned.get(query)
      this.returned.set(query, new Set(leaves.map(({ value }) => value)))
      return leaves.filter(({ value }) => before?.has(value) !== true)
    }
  )
}
