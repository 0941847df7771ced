/**
 * Shows a node's typed services to operators. A linearizable read takes a reference to an immutable state. All further
 * work happens outside the state machine, in short steps, while commands continue.
 */
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import { isInternal } from "../../shared/InternalCommands.ts"
import { messageOf } from "../reporting/defects.ts"
import { unknownName } from "../reporting/nearestName.ts"
import { hiding } from "../schema/codec/parsers/redactedJson.ts"
import { callable } from "../service/definition/commandVersions.ts"
import type { HostedService } from "../service/definition/hostedService.ts"
import { CurrentState, StateRead } from "../service/definition/localQueries.ts"
import type { Described } from "../service/definition/registry.ts"
import type { Steps } from "../sortedMap/bulkLoad.ts"
import { Table } from "../table/table.ts"
import { type ExportRequest, InspectionError, type Inspector, limits, type Node, type ServiceInfo } from "./contract.ts"
import * as ExportLines from "./exportLines.ts"
import { shapeOf } from "./jsonShape.ts"
import { collectionsIn } from "./stateTree.ts"
import { viewOf } from "./stateView.ts"

const toError = (thrown: unknown): InspectionError =>
  thrown instanceof InspectionError
    ? thrown
    : new InspectionError({ reason: "Failed", message: messageOf(thrown).slice(0, 4096) })

const attempt = <A>(run: () => A) => Effect.try({ try: run, catch: toError })

const inSteps = <A>(steps: Steps<A>): Effect.Effect<A, InspectionError> =>
  Effect.flatMap(
    attempt(() => steps.next()),
    (step) => step.done === true ? Effect.succeed(step.value) : Effect.flatMap(Effect.yieldNow, () => inSteps(steps))
  )

const unavailable = (why: string) =>
  new InspectionError({ reason: "Unavailable", message: `this node cannot serve reads now: ${why}` })

const unconfirmed = "it could not confirm in time that its state is current. Run `effect-raft explain` for details"

/** The only access to a service's state. */
const currentState = ({ read }: Node, service: HostedService): Effect.Effect<CurrentState, InspectionError> =>
  read(new StateRead({ id: service.described.id })).pipe(
    Effect.mapError((error) => unavailable(error._tag === "Unknown" ? unconfirmed : error.message)),
    Effect.flatMap((result) => result instanceof CurrentState ? Effect.succeed(result) : Effect.die(result))
  )

const operationsOf = (operations: Described["commands"]) =>
  callable(operations).filter(({ operation }) => !isInternal(operation) && operation.queue === undefined)
    .map(({ operation, tag }) => ({ name: tag, payload: shapeOf(operation.payload.ast) }))

const infoOf = ({ described, isUnlisted }: HostedService, { value }: CurrentState): typeof ServiceInfo.Type => ({
  id: described.id,
  isDefault: isUnlisted ?? false,
  // Only the leader ends a lease.
  commands: operationsOf(Record.filter(described.commands, ({ leases }) => leases === undefined)),
  queries: operationsOf(described.queries),
  collections: collectionsIn({ ast: described.state.ast, value }).slice(0, limits.maxCollections)
    .map(({ collection: { kind, size, value: rows }, path }) => ({
      path,
      kind,
      size: size(),
      indexes: rows instanceof Table ? rows.indexes.map(({ isUnique, name }) => ({ name, isUnique })) : []
    }))
})

export const make = (services: ReadonlyArray<HostedService>, node: Node): Inspector => {
  const ids = services.map(({ described }) => described.id)
  // A page may have to build an index, so concurrent pages would multiply the memory.
  const oneAtATime = Semaphore.makeUnsafe(1).withPermits(1)

  const select = Effect.fnUntraced(function*({ service: id, showsRedacted }: typeof ExportRequest.Type) {
    const service = services[ids.indexOf(id)]
    if (service === undefined) {
      return yield* new InspectionError({ reason: "NotFound", message: unknownName("typed service", id, ids) })
    }
    const { ast } = service.described.state
    const { asOf, value } = yield* currentState(node, service)
    return { asOf, state: { value, ast: showsRedacted === true ? ast : yield* attempt(() => hiding(ast)) } }
  })

  const describe = (service: HostedService) =>
    currentState(node, service).pipe(
      Effect.timeoutOrElse({ duration: limits.listTimeout, orElse: () => Effect.fail(unavailable(unconfirmed)) }),
      Effect.flatMap((state) => Effect.andThen(Effect.yieldNow, attempt(() => infoOf(service, state))))
    )

  return {
    services: Effect.forEach(services, describe, { concurrency: "unbounded" }),
    state: (request, maxBytes) =>
      Effect.flatMap(select(request), ({ asOf, state }) => oneAtATime(inSteps(viewOf(state, asOf, request, maxBytes)))),
    export: Effect.fnUntraced(function*(request) {
      const { asOf, state } = yield* select(request)
      const { chunks, rows } = yield* attempt(() => ExportLines.make(request.service, asOf, state))
      return { asOf, rows, bytes: Stream.tap(Stream.fromIterable(chunks, { chunkSize: 1 }), () => Effect.yieldNow) }
    })
  }
}
