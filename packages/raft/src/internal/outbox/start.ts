/** Checks the options of `Outbox.layer`, and starts the worker of its queue. */
import type * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import type * as Locks from "../../Locks.ts"
import * as Replicated from "../../Replicated.ts"
import * as Registry from "../service/definition/registry.ts"
import type { Codec } from "../service/definition/serviceDefinition.ts"
import * as Handler from "../work/handler.ts"
import { type Gate, graceful } from "../work/shutdown.ts"
import * as Exchange from "./exchange.ts"
import * as Field from "./field.ts"
import { compete, fork } from "./lockLoop.ts"
import { endOnDefect, forADay } from "./retries.ts"
import * as Survival from "./survival.ts"
import { Undecodable } from "./undecodable.ts"
import { work, type Worker } from "./worker.ts"

interface RunContext extends Handler.RunContext {
  readonly id: number
  readonly attempt: number
  readonly token: number
}

interface Options<Self, Id extends string, D extends Replicated.Definition, E, R>
  extends Locks.Options, Handler.WorkOptions
{
  readonly service: Replicated.ServiceClass<Self, Id, D>
  readonly queue: string
  /** A method, because the queue's schema has checked the item's type. */
  execute(this: void, item: unknown, context: RunContext): Handler.HandlerResult<E, R>
  readonly concurrency?: number | undefined
  readonly retry?: Schedule.Schedule<unknown, Cause.Cause<E>, never, R> | undefined
}

/** One command may claim or release this many items. */
const maxConcurrency = 10_000

/** An outbox has a default timeout, because an attempt that never ends would block other items for ever. */
export const limitsOf = ({ shutdownTimeout, timeout = "15 minutes" }: Handler.WorkOptions): Handler.Limits =>
  Handler.limitsOf({ shutdownTimeout, timeout })

/** Checking an error runs its getters, which may throw. */
const isMatching = (schema: Codec) => {
  const is = Schema.is(schema)
  return (error: unknown) => Result.getOrElse(Result.try(() => is(error)), () => false)
}

/** A queue's schema adds operations to its service, which the service's type omits. */
const hasQuery = <Self, Id extends string>(
  service: object,
  name: string
): service is Replicated.ServiceClass<Self, Id, Exchange.Definition> => name in Registry.find(service).queries

export const start = Effect.fnUntraced(
  function*<Self, Id extends string, D extends Replicated.Definition, E, R>(options: Options<Self, Id, D, E, R>) {
    const { concurrency = 10, execute, queue, retry } = options
    const { id, state } = Registry.find(options.service)
    const name = `${id}.${queue}`
    const schemas = Field.schemasAt(state.ast, queue)
    const notAQueue = () =>
      new TypeError(`${name} is not a queue. \`queue\` must name a field of the state that is an Outbox.schema`)
    const names = Exchange.namesOf(queue)
    const given: object = options.service
    if (schemas === undefined || !hasQuery<Self, Id>(given, names.status)) throw notAQueue()
    const exchange = (yield* given)[names.exchange]
    if (exchange === undefined) throw notAQueue()
    if (!Number.isInteger(concurrency) || concurrency < 1 || concurrency > maxConcurrency) {
      throw new RangeError(`concurrency is ${concurrency}, and must be a whole number from 1 to ${maxConcurrency}`)
    }
    const worker: Worker<Self | R, E> = {
      kind: "outbox",
      name,
      concurrency,
      ...limitsOf(options),
      retry: retry === undefined ? forADay : endOnDefect(name, retry),
      execute: ({ failures, id, item }, token) => {
        if (item instanceof Undecodable) return Effect.die(item)
        const run = Handler.call((context) => execute(item, { ...context, id, attempt: failures + 1, token }))
        return Effect.scoped(schemas.success.ast._tag === "Void" ? Effect.asVoid(run) : run)
      },
      isDeclared: isMatching(schemas.error),
      exchange,
      statuses: Replicated.watch(given, names.status, {}, { refreshInterval: "10 seconds" }),
      survive: yield* Survival.make(options),
      reports: [],
      schedules: new Map()
    }
    const loop = (gate: Gate) => compete(name, options, (token) => work(worker, gate, token))
    yield* fork(name, graceful(worker.shutdownTimeout, loop))
  }
)
