/** Runs an outbox of either form while this process holds its lock. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Locks from "../../Locks.ts"
import { Busy, type Fatal } from "../../RaftError.ts"
import * as Backoff from "../../shared/Backoff.ts"
import * as Monotonic from "../../shared/Monotonic.ts"
import { inEmptyContext } from "../work/asyncContext.ts"
import * as Handler from "../work/handler.ts"
import { graceful } from "../work/shutdown.ts"
import type { Outbox } from "./delivery.ts"
import { type Holder, processWithRestarts } from "./items.ts"
import { backoffLimits, retryForever } from "./retries.ts"
import type { Survive } from "./survival.ts"

const isUnsupported = (error: unknown): error is Busy => error instanceof Busy && error.kind === "Unsupported"

/** Competes for the lock. `process` ends if the members do not support it, so that another version can take over. */
export const compete = <R>(
  name: string,
  options: Locks.Options,
  process: (token: number) => Effect.Effect<Busy, Fatal, R>
) => {
  const delays = new Backoff.Backoff(backoffLimits)
  const backOff = Effect.fnUntraced(function*(error: Busy) {
    yield* Handler.warn(`watching the items of ${name} failed`, Cause.fail(error))
    yield* Effect.sleep(delays.failed(yield* Monotonic.now))
  })
  return inEmptyContext(Effect.forever(Effect.flatMap(Locks.singleton(name, process, options), backOff)))
}

export const runStream = <Item, E, R>(outbox: Outbox<Item, E, R>, options: Locks.Options, survive: Survive) =>
  graceful(outbox.shutdownTimeout, (gate) =>
    compete(outbox.name, options, (token) => {
      const holder: Holder = { token, gate, survive, skips: 0, hasProgressed: false }
      const items = Effect.andThen(processWithRestarts(outbox, holder), Effect.never)
      return retryForever(`watching the items of ${outbox.name}`, Effect.catchIf(items, isUnsupported, Effect.succeed))
    }))

export const fork = <R>(name: string, outbox: Effect.Effect<never, Fatal, R>) =>
  Effect.forkScoped(Effect.tapDefect(outbox, (defect) => Handler.logError(`the outbox ${name} stopped`, defect)))
