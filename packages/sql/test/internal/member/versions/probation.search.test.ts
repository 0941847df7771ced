import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Option } from "effect"
import { Raft } from "effect-raft"
import { ifComplete } from "../../../../../../test/fixtures/completeRun.ts"
import { inVirtualTime, makeCluster } from "./mixedCluster.ts"

const differing = "INSERT INTO t VALUES (NULL, digits() || ? || 'secret')"

const setUp = Effect.fnUntraced(function*(isShared = false) {
  const cluster = yield* makeCluster({ n1: 15, n2: 15, n3: 15 }, { isShared })
  const { node, start } = cluster
  const write = (id: string, sql = differing) => Effect.suspend(() => node(id).sql.unsafe(sql, ["secret"]))
  const load = (id: string, sql?: string) => Effect.forkChild(Effect.forever(Effect.delay(write(id, sql), 200)))
  const restart = (id: string, version: number) => Effect.andThen(node(id).stop, Effect.delay(start(id, version), 1000))
  const isReadyWithin = (id: string, seconds: number) =>
    Raft.ready.pipe(
      Effect.provideService(Raft.Raft, node(id).raft),
      Effect.timeoutOption(seconds * 1000),
      Effect.map(Option.isSome)
    )
  return { ...cluster, isReadyWithin, load, restart, write }
})

it.effect.each([false, ...ifComplete(true)])(
  "the first upgraded member is never ready while writes differ, and is after a rollback (shared: %s)",
  (isShared) =>
    inVirtualTime(Effect.gen(function*() {
      const { isReadyWithin, load, logged, restart } = yield* setUp(isShared)
      const writes = yield* load("n3")
      yield* restart("n1", 17)
      assert.isFalse(yield* isReadyWithin("n1", 20))
      assert.isNotEmpty(logged(/^n1: .*out of service.*`INSERT INTO t VALUES \(NULL, digits\(\) \|\| \? \|\| \?\)`/))
      assert.isEmpty(logged(/secret/))
      yield* restart("n1", 15)
      assert.isTrue(yield* isReadyWithin("n1", 5))
      assert.isUndefined(writes.pollUnsafe())
    }))
)

it.effect("a leader that loses one vote hands over, and is ready after two minutes", () =>
  inVirtualTime(Effect.gen(function*() {
    const { isReadyWithin, node, restart, write } = yield* setUp()
    yield* restart("n1", 17)
    assert.isTrue(yield* isReadyWithin("n1", 10))
    const { leader = "" } = yield* node("n1").raft.status
    if (leader !== "n1") yield* node(leader).raft.transfer("n1")
    yield* Effect.andThen(write("n3"), Effect.sleep(1000))
    assert.isFalse(yield* isReadyWithin("n1", 110))
    const { blocked } = yield* node("n1").raft.explain()
    assert.include(blocked, "digits()")
    assert.notStrictEqual((yield* node("n1").raft.status).leader, "n1")
    assert.isTrue(yield* isReadyWithin("n1", 20))
  })))

it.effect("a second upgraded member ends the suspension of the first, and the last old member gets none", () =>
  inVirtualTime(Effect.gen(function*() {
    const { isReadyWithin, restart, write } = yield* setUp()
    yield* Effect.all([restart("n1", 17), Effect.sleep(3000), write("n3"), Effect.sleep(1000)])
    assert.isFalse(yield* isReadyWithin("n1", 10))
    yield* restart("n2", 17)
    for (const id of ["n1", "n2"]) assert.isTrue(yield* isReadyWithin(id, 10))
    yield* Effect.andThen(write("n2"), Effect.sleep(1000))
    assert.isTrue(yield* isReadyWithin("n3", 10))
    yield* restart("n3", 17)
    for (const id of ["n3", "n2", "n1"]) assert.isTrue(yield* isReadyWithin(id, 10))
  })))

it.effect("all members become ready if the operator goes on while writes differ", () =>
  inVirtualTime(Effect.gen(function*() {
    const { isReadyWithin, restart, write } = yield* setUp()
    const writes = yield* Effect.forkChild(Effect.forever(Effect.delay(Effect.ignore(write("n3")), 200)))
    for (const id of ["n1", "n2"]) yield* Effect.andThen(restart(id, 17), Effect.sleep(4000))
    yield* Effect.andThen(Fiber.interrupt(writes), restart("n3", 17))
    for (const id of ["n1", "n2", "n3"]) assert.isTrue(yield* isReadyWithin(id, 30))
  })))

it.effect("an upgrade whose writes are equal completes", () =>
  inVirtualTime(Effect.gen(function*() {
    const { isReadyWithin, load, logged, restart } = yield* setUp()
    for (const [id, through] of [["n1", "n3"], ["n2", "n3"], ["n3", "n1"]] as const) {
      const writes = yield* load(through, "INSERT INTO t VALUES (NULL, ?)")
      yield* restart(id, 17)
      assert.isTrue(yield* isReadyWithin(id, 5))
      yield* Fiber.interrupt(writes)
    }
    assert.isEmpty(logged(/out of service/))
  })))

it.effect("an upgraded member serves queries while its readiness waits", () =>
  inVirtualTime(Effect.gen(function*() {
    const { isReadyWithin, restart } = yield* setUp()
    const { raft } = yield* restart("n1", 17)
    assert.isTrue(Option.isSome(yield* Effect.timeoutOption(raft.read(undefined), 1000)))
    assert.isFalse(yield* isReadyWithin("n1", 0.5))
  })))

it.effect("an upgraded member without a leader serves stale reads", () =>
  inVirtualTime(Effect.gen(function*() {
    const { node, restart } = yield* setUp()
    for (const id of ["n2", "n3"]) yield* node(id).stop
    const { raft } = yield* restart("n1", 17)
    assert.isTrue(Option.isSome(yield* Effect.timeoutOption(raft.read(undefined, { consistency: "stale" }), 500)))
  })))

it.effect("a member's explanation reports the probation for as long as its readiness probe waits", () =>
  inVirtualTime(Effect.gen(function*() {
    const { isReadyWithin, node, restart } = yield* setUp()
    yield* restart("n1", 17)
    assert.isFalse(yield* isReadyWithin("n1", 1.5))
    assert.isTrue((yield* node("n1").raft.explain()).holdsReads)
    assert.isTrue(yield* isReadyWithin("n1", 10))
    assert.isFalse((yield* node("n1").raft.explain()).holdsReads)
  })))
