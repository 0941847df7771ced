/** Both ends of the operations `services`, `state` and `exportState`. */
import * as Effect from "effect/Effect"
import { Unreachable } from "../../../RaftError.ts"
import {
  type ExportRequest,
  InspectionError,
  type Inspector,
  limits,
  type StateRequest
} from "../../inspection/contract.ts"
import * as Operations from "../protocol/operatorApi.ts"
import type { Remote } from "./operatorClient.ts"
import { handle } from "./operatorServer.ts"
import * as ResponseStreams from "./responseStreams.ts"

const noServices = () =>
  Effect.fail(new InspectionError({ reason: "NotFound", message: "this node runs no typed service" }))

const withoutServices: Inspector = { services: Effect.succeed([]), state: noServices, export: noServices }

const tooManyExports = () =>
  new InspectionError({
    reason: "Unavailable",
    message: `this node already has ${limits.maxExports} open exports. Try again later, or use another node`
  })

/** Creates the handlers on a node. `maxBytes` is the size limit of a message. */
export const handlers = Effect.fnUntraced(function*(
  inspector: Inspector = withoutServices,
  maxBytes: number = Number.POSITIVE_INFINITY
) {
  const exports = yield* ResponseStreams.make(limits.maxExports, maxBytes)
  const open = Effect.fnUntraced(function*(request: typeof ExportRequest.Type) {
    const { asOf, bytes, rows } = yield* inspector.export(request)
    const id = yield* exports.open("an export", bytes)
    return id === undefined ? yield* tooManyExports() : { id, asOf, rows }
  })
  return [
    handle(Operations.services, () => inspector.services),
    handle(Operations.state, (request) => inspector.state(request, maxBytes / 2)),
    handle(Operations.openExport, open),
    handle(Operations.readExport, ({ id, number }) => exports.read(id, number)),
    handle(Operations.closeExport, ({ id }) => exports.close(id))
  ]
})

/** Creates an operator's methods. `node` is the name of `remote` in errors. */
export const client = (remote: Pick<Remote, "ask" | "run">, node: string) => {
  // These requests change nothing, so a lost response leaves no doubt.
  const lost = () => Effect.fail(new Unreachable({ node, reason: "Silent", detail: "it stopped responding" }))
  const run = <P, A>(operation: Operations.Operation<P, A, InspectionError>, payload: P) =>
    Effect.catchTag(remote.run(operation, payload), "Unknown", lost)
  return {
    services: remote.ask(Operations.services, {}),
    state: (request: StateRequest) => run(Operations.state, request),
    exportState: Effect.fnUntraced(function*(request: typeof ExportRequest.Type) {
      const { bytes, opened: { asOf, rows } } = yield* ResponseStreams.receive(remote, {
        name: `the export of ${request.service}`,
        open: run(Operations.openExport, request),
        read: Operations.readExport,
        close: Operations.closeExport,
        toError: (message) => new InspectionError({ reason: "Failed", message })
      })
      return { asOf, rows, bytes }
    })
  }
}
