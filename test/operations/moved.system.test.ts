/** Tests a cluster that restarts with new addresses for all nodes. */
import { TcpTransport } from "@effect-raft/transport"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Logger, Schedule, Scope } from "effect"
import { MemoryStorage, Raft, StateMachine } from "effect-raft"
import { freePorts } from "../fixtures/freePorts.ts"

const ids = ["n1", "n2", "n3"]

const counter = Layer.sync(StateMachine.StateMachine, () => {
  let count = 0
  return StateMachine.make({
    apply: () => ++count,
    read: () => count,
    snapshot: () => new TextEncoder().encode(String(count)),
    restore: (snapshot) => void (count = Number(new TextDecoder().decode(snapshot)))
  })
})

const membersOn = (ports: ReadonlyArray<number>) =>
  ids.map((id, index) => ({ id, address: `127.0.0.1:${ports[index]}` }))

type Members = ReturnType<typeof membersOn>

/** Starts all nodes on their disks, runs `use`, and stops them. */
const whileRunning = <A, E>(
  disks: ReadonlyArray<MemoryStorage.MemoryDisk>,
  listeners: Members,
  bootstrap: { readonly members: Members } | undefined,
  use: (rafts: ReadonlyArray<Raft.Raft["Service"]>) => Effect.Effect<A, E>
) =>
  Effect.gen(function*() {
    const scope = yield* Scope.fork(yield* Effect.scope)
    const rafts = yield* Effect.forEach(listeners, ({ address: listen, id }, index) =>
      Layer.buildWithScope(
        Layer.fresh(Raft.layer({ id, bootstrap })).pipe(
          Layer.provide(Layer.fresh(counter)),
          Layer.provide(MemoryStorage.layerDisk(disks[index] ?? MemoryStorage.makeDisk())),
          Layer.provide(TcpTransport.layer({ listen }))
        ),
        scope
      ).pipe(Effect.map((services) => Context.get(services, Raft.Raft))))
    const result = yield* use(rafts)
    yield* Scope.close(scope, Exit.void)
    return result
  })

/** Sends a request to each node in turn until one succeeds. */
const atAny = <A, E>(
  rafts: ReadonlyArray<Raft.Raft["Service"]>,
  request: (raft: Raft.Raft["Service"]) => Effect.Effect<A, E>
) =>
  Effect.firstSuccessOf(rafts.map(request)).pipe(
    Effect.retry(Schedule.spaced("20 millis")),
    Effect.timeout("20 seconds")
  )

it.live(
  "after all nodes change address, the cluster connects using the bootstrap addresses and can store them",
  () =>
    Effect.gen(function*() {
      const ports = yield* freePorts(6)
      const before = membersOn(ports.slice(0, 3))
      const after = membersOn(ports.slice(3))
      const disks = ids.map(() => MemoryStorage.makeDisk())
      const add = (rafts: ReadonlyArray<Raft.Raft["Service"]>) => atAny(rafts, ({ propose }) => propose("more"))

      assert.strictEqual(yield* whileRunning(disks, before, { members: before }, add), 1)

      yield* whileRunning(disks, after, { members: after }, (rafts) =>
        Effect.gen(function*() {
          assert.strictEqual(yield* add(rafts), 2)
          const change = { _tag: "Replace", members: after, voters: ids } as const
          yield* atAny(rafts, ({ changeMembership }) => changeMembership(change))
        }))

      assert.strictEqual(yield* whileRunning(disks, after, undefined, add), 3)
    }).pipe(Effect.scoped, Effect.provide(Logger.layer([])))
)
