/** Builds the client of a part for use from outside the cluster. */
import * as Effect from "effect/Effect"
import * as Millis from "../../../shared/Millis.ts"
import * as Text from "../../../shared/Text.ts"
import * as CommandInput from "../../commands/commandInput.ts"
import type { Outcome } from "../protocol/clientMessages.ts"
import type { Remote } from "../protocol/partContract.ts"
import { callOf, decodeValue, encodeValue, isFailure } from "../protocol/partMessages.ts"
import * as CommandQueue from "./commandQueue.ts"
import type { Failover } from "./failover.ts"
import * as PartCalls from "./partCalls.ts"

const readReply = (outcome: Outcome): Outcome => "ok" in outcome ? { ok: decodeValue(String(outcome.ok)) } : outcome

/** Unlike a node, a remote client has always sent the memory of any view, such as a `DataView`, so it still does. */
const bytesOf = (input: Uint8Array | string): Uint8Array => {
  const command = CommandInput.check(Text.isBytes(input) ? Text.toInstance(input) : input)
  return typeof command === "string" ? Text.encode(command) : command
}

/**
 * Creates the client. Each part has its own session, so its slow commands do not hold up other calls, such as lock
 * renewals.
 */
export const make = Effect.fnUntraced(function*(id: string, failover: Failover, requestTimeout: number) {
  const command = yield* CommandQueue.make({ failover, requestTimeout })
  const call = yield* PartCalls.make(failover, requestTimeout)
  const remote: Remote = {
    propose: (input) =>
      Effect.callback<unknown, unknown>((resume) => command(callOf(id, bytesOf(input)), resume, readReply)).pipe(
        // Treat anything but a Raft error as a defect, because a part's commands declare no errors.
        Effect.catch((error) => isFailure(error) ? Effect.fail(error) : Effect.die(error))
      ),
    read: (query, { consistency = "linearizable", maxAge: duration } = {}) =>
      Effect.suspend(() => {
        const maxAge = Millis.ofMaxAge(duration)
        const read = {
          seen: failover.seen(),
          consistency,
          ...Number.isFinite(maxAge) && { maxAge: Math.floor(maxAge) }
        }
        return Effect.map(call(id, { body: encodeValue(query), read }), ({ body }) => decodeValue(body))
      }),
    request: (body, options) => call(id, { body }, options)
  }
  return remote
})
