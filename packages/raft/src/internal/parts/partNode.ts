/** Hosts parts, with or without typed services: builds the node, its state machine, and the client of each service. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as Raft from "../../Raft.ts"
import { RaftConfig } from "../../RaftConfig.ts"
import * as MetricSeries from "../../shared/MetricSeries.ts"
import * as Monotonic from "../../shared/Monotonic.ts"
import { typedId } from "../../shared/SnapshotSections.ts"
import * as Text from "../../shared/Text.ts"
import { hasSnapshots, StateMachine } from "../../StateMachine.ts"
import { Storage } from "../../Storage.ts"
import * as ChangeNotifier from "../commands/changes/changeNotifier.ts"
import * as TypedCommands from "../commands/changes/typedCommands.ts"
import { hosted } from "../commands/services/serviceList.ts"
import { type ServiceKind, serviceKinds } from "../driver/peers/serviceKinds.ts"
import * as ForeignLog from "../hosting/foreignLog.ts"
import * as ServiceNode from "../hosting/serviceNode.ts"
import * as Attachment from "../primitives/attachment.ts"
import type { ServedPart } from "../remote/server/partCalls.ts"
import type { NodeLayer } from "../service/serviceDefinition.ts"
import { ApplyQueue } from "./applyQueue.ts"
import { idIn, maxIdBytes } from "./commandFormat.ts"
import type { Definition } from "./contract.ts"
import { HostedPart } from "./hostedPart.ts"
import * as LonePart from "./lonePart.ts"
import * as MixedMachine from "./mixedMachine.ts"
import * as PartAccess from "./partAccess.ts"
import { ReplayLimit } from "./replayLimit.ts"
import { kindOf, Router } from "./router.ts"
import * as Serving from "./servedPart.ts"

type AnyDefinition = Definition<unknown, unknown>

const definitions = Attachment.make<AnyDefinition>("PartDefinition")

const checkNames = (parts: ReadonlyArray<AnyDefinition>, typed: ReadonlyArray<string>): void => {
  const repeated = (names: ReadonlyArray<string>) => names.find((name, i) => names.indexOf(name) < i)
  const twice = repeated([typedId, ...typed, ...parts.map(({ id }) => id)]) ??
    repeated([...typed, ...parts.map(({ provides }) => provides.key)])
  if (twice !== undefined) throw new TypeError(`${twice} is listed twice among the services of a node`)
  const unprefixed = parts.filter(({ recognizes }) => recognizes !== undefined).map(({ id }) => id)
  if (unprefixed.length > 1) throw new TypeError(`only one of ${unprefixed.join(", ")} may have \`recognizes\``)
}

/** Creates the node's state machine, and starts the apply queues if it needs them. */
const machineOf = Effect.fnUntraced(function*(
  typed: StateMachine["Service"] | undefined,
  parts: ReadonlyArray<HostedPart>
) {
  const [first] = parts
  if (typed === undefined && first !== undefined && parts.length === 1) {
    return { machine: LonePart.make(first), queues: [], router: undefined, replayLimit: undefined }
  }
  const lacking = parts.find(({ machine }) => !hasSnapshots(machine))
  if (lacking !== undefined) {
    const reason = "the other services could not be backed up or repaired"
    return yield* Effect.die(new TypeError(`${lacking.id} needs \`snapshot\` to share a node: ${reason}`))
  }
  const clock = yield* Clock.Clock
  // Parts with a disk come last in a snapshot, so that a restart can stop reading before them.
  const queues = parts
    .toSorted((left, right) => Number(left.machine.disk !== undefined) - Number(right.machine.disk !== undefined))
    .map((part) => new ApplyQueue(part, () => Monotonic.nowOf(clock)))
  for (const queue of queues) yield* queue.start
  // Set no replay limit if no part has a disk. A restart then restores the whole snapshot, so the engine's snapshot
  // schedule already bounds the replay.
  const hasDisk = parts.some(({ machine }) => machine.disk !== undefined)
  const replayLimit = new ReplayLimit(hasDisk ? (yield* RaftConfig).snapshotEntries : Number.POSITIVE_INFINITY)
  const router = new Router({ hasTyped: typed !== undefined, queues, onVolatile: replayLimit.add })
  return { machine: MixedMachine.make({ typed, queues, router, replayLimit }), queues, router, replayLimit }
})

/** Wraps the storage, so that opening it also binds the parts' disks to its log. */
const binding = (storage: Storage["Service"], parts: ReadonlyArray<HostedPart>): Storage["Service"] => ({
  ...storage,
  open: (identity) =>
    Effect.tap(
      storage.open(identity),
      (loaded) => Effect.forEach(parts, (part) => part.bind({ id: loaded.incarnation, node: identity.node, loaded }))
    )
})

/**
 * Whether a command belongs to a service of this node. A part with `recognizes` may once have run alone and logged
 * invalid commands. If the node has such a part, unknown commands without a prefix count as that part's.
 */
const isOwn = (parts: ReadonlyArray<HostedPart>, hasTyped: boolean) => (command: Uint8Array): boolean =>
  TypedCommands.isTyped(command)
    ? hasTyped
    : hasTyped && TypedCommands.isTypedInLog(command) ||
      parts.some((part) => part.owns(command) || part.recognizes !== undefined && idIn(command) === undefined)

const kindsOf = (parts: ReadonlyArray<HostedPart>, hasTyped: boolean): ReadonlyArray<ServiceKind> => [
  ...hasTyped ? ["@typed" as const] : [],
  ...new Set(parts.map(kindOf))
]

/** Starts a node. Returns its services by their keys. */
const start = Effect.fnUntraced(function*(
  all: ReadonlyArray<AnyDefinition>,
  typed: ServiceNode.TypedServices | undefined,
  options: Raft.Options
) {
  const labels = { cluster: options.cluster ?? "raft", node: options.id }
  const annotated = Effect.annotateLogs(labels)
  const opened = yield* Effect.forEach(
    all,
    (definition) =>
      Effect.map(definition.open, (each) => ({ ...each, definition, part: new HostedPart(definition, each) }))
  )
  const parts = opened.map(({ part }) => part)
  const ofTyped = typed && (yield* typed.machine)
  const { machine, queues, replayLimit, router } = yield* annotated(machineOf(ofTyped, parts))
  const owns = isOwn(parts, typed !== undefined)
  hosted.attach(machine, { order: ofTyped && hosted.find(ofTyped)?.order, parts: all.map(({ id }) => id), isOwn: owns })
  const feed = new ChangeNotifier.ChangeNotifier()
  const withFeed = Effect.provideService(ChangeNotifier.Current, feed)
  const own = all.reduce((sum, { attributes }) => ({ ...sum, ...attributes }), { ...options.attributes })
  const storage = ForeignLog.guard(yield* Storage, owns)
  const node = yield* Raft.make({ forwards: true, ...options, attributes: typed?.advertise(own) ?? own }).pipe(
    Effect.provideService(StateMachine, serviceKinds.attach(machine, kindsOf(parts, typed !== undefined))),
    Effect.provideService(Storage, binding(typed?.guard(storage) ?? storage, parts)),
    withFeed
  )
  for (const part of parts) yield* Effect.forkScoped(annotated(part.confirm(node)))
  yield* MetricSeries.publish(labels, opened.flatMap(({ metrics = [] }) => metrics))
  if (replayLimit !== undefined) yield* Effect.forkScoped(replayLimit.run(node.snapshot))

  const host = { raft: node, feed, router, requestTimeout: (yield* RaftConfig).requestTimeout }
  const raft = PartAccess.exposed(host, queues)
  const withRaft = Effect.provideService(Raft.Raft, raft)
  const connected = typed && (yield* typed.connect(PartAccess.gateOf(host, typedId)).pipe(withRaft, withFeed))
  const services = new Map<string, unknown>([[Raft.Raft.key, raft], ...connected?.clients ?? []])
  const described = [...connected?.described ?? []]
  const servedParts = new Map<string, ServedPart>()
  for (const { connect, definition, part } of opened) {
    const { client, onRequest, served } = yield* annotated(withRaft(connect(PartAccess.accessOf(host, part))))
    services.set(definition.provides.key, client)
    part.onRequest = onRequest
    if (served !== undefined) servedParts.set(part.id, yield* Serving.make(host, part, served))
  }
  yield* withFeed(ServiceNode.serve(raft, described, servedParts))
  return services
})

const host: ServiceNode.Host = <Self>(layers: ReadonlyArray<NodeLayer<never>>, options: Raft.Options) => {
  const parts = layers.flatMap((layer) => definitions.find(layer) ?? [])
  const others = layers.filter((layer) => definitions.find(layer) === undefined)
  const typed = others.length === 0 ? undefined : ServiceNode.typedServices(others, options)
  checkNames(parts, typed?.ids ?? [])
  return Layer.fromBuildMemo((memoMap, scope) =>
    start(parts, typed, options).pipe(
      // `makeUnsafe` is safe here, because the compiler has checked each service against its definition.
      Effect.map((services) => Context.makeUnsafe<Self | Raft.Raft>(services)),
      // Provide this build's memo map explicitly. Under `Layer.fresh`, the context still has the outer memo map.
      Effect.provideService(Layer.CurrentMemoMap, memoMap),
      Scope.provide(scope)
    )
  )
}

/** Creates the layer constructor for a part. */
export const layerOf = <Self>(definition: AnyDefinition): NodeLayer<Self> => {
  const { length } = Text.encode(definition.id)
  if (length === 0 || length > maxIdBytes) {
    throw new TypeError(`the ID of a part must have 1 to ${maxIdBytes} bytes, but has ${length}`)
  }
  // A state machine without a node has no scope, so its resources last as long as the process.
  const opened = Effect.suspend(() => Effect.orDie(Scope.provide(definition.open, Scope.makeUnsafe())))
  const layer: NodeLayer<Self> = Object.assign((options: Raft.Options) => host<Self>([layer], options), {
    machine: Effect.map(opened, ({ machine }) => machine)
  })
  return ServiceNode.hosts.attach(definitions.attach(layer, definition), host)
}
