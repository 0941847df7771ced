/** Passes an operator's request to a part (a component of the state machine), and streams the response back. */
import * as Effect from "effect/Effect"
import type * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { PartError, type Unknown, type Unreachable } from "../../../RaftError.ts"
import type { PartSet } from "../../machine/partSet.ts"
import * as Operations from "../protocol/operatorApi.ts"
import type { Remote } from "./operatorClient.ts"
import * as ResponseStreams from "./responseStreams.ts"

/** The maximum number of open responses on a node. */
export const maxOpen = 16

/** Creates the handlers on a node. `maxBytes` is the size limit of a message. */
export const make = Effect.fnUntraced(function*(parts: Pick<PartSet, "request"> | undefined, maxBytes: number) {
  const responses = yield* ResponseStreams.make(maxOpen, maxBytes)
  return {
    ...responses,
    open: Effect.fnUntraced(function*(part: string, request: Schema.Json, by: string) {
      if (parts === undefined) return yield* new PartError({ part, detail: `this node does not run ${part}` })
      const id = yield* responses.open(`a request to ${part}`, Stream.suspend(() => parts.request(part, request, by)))
      if (id !== undefined) return id
      return yield* new PartError({ part, detail: `this node already has ${maxOpen} open requests; try again later` })
    })
  }
})

/** Sends a request from an operator, and streams the response. */
export const send = (
  remote: Pick<Remote, "ask" | "run">,
  payload: Operations.PartRequest
): Stream.Stream<Uint8Array, PartError | Unknown | Unreachable> =>
  ResponseStreams.receive(remote, {
    name: `the response of ${payload.part}`,
    open: Effect.map(remote.run(Operations.openPartRequest, payload), (id) => ({ id })),
    read: Operations.readPartResponse,
    close: Operations.closePartRequest,
    toError: (detail) => new PartError({ part: payload.part, detail })
  }).pipe(Effect.map(({ bytes }) => bytes), Stream.unwrap)
