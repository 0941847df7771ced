/**
 * Causes the incidents of the guide's page on troubleshooting, and compares what nodes log with what the page says.
 * Most of them happen in memory and in virtual time.
 */
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Context, Effect, Latch, Logger, Redacted, Schema, type Scope } from "effect"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Replicated from "effect-raft/Replicated"
import { Failed, StorageError } from "effect-raft/Storage"
import { TestClock } from "effect/testing"
import { readFileSync } from "node:fs"
import * as TestNodes from "../packages/raft/test/TestNodes.ts"
import * as TypedCluster from "../packages/raft/test/TypedCluster.ts"
import { Authority } from "../packages/transport/test/Certificates.ts"
import { startNodeM } from "../packages/transport/test/loneNode.ts"

const { bytes, result, seeded } = TestNodes

const page = readFileSync(new URL("../docs/guide/troubleshooting.md", import.meta.url), "utf8")

/** The lines of each incident on the page, by its title. */
const incidents = new Map(
  [...page.matchAll(/^### ([^\n]*)\n\n```\n(.*?)^```$/gms)].map(([, title = "", lines = ""]) => [
    title,
    lines.trimEnd().split("\n")
  ])
)

/** Names, numbers and times differ, and `…` stands for more. */
const patternOf = (line: string): RegExp => {
  const literal = line.replaceAll(/[.*+?^${}()|[\]\\]/g, "\\$&")
  return new RegExp(`^${literal.replaceAll(/\bn\d\b/g, "n\\d").replaceAll(/\d+/g, "\\d+").replaceAll("…", ".*")}$`)
}

/** Nodes whose disks are slow or full, by their names. */
const onDisks = Effect.gen(function*() {
  const [slow, full] = [new Set<string>(), new Set<string>()]
  const cause = new Error("ENOSPC: no space left on device, write")
  const path = "/var/lib/kv/0000000000000007.wal"
  const error = new StorageError({ reason: new Failed({ operation: "write", path, cause }) })
  const nodes = yield* TestNodes.make({
    storage: (id, storage) => ({
      ...storage,
      write: (writes) =>
        full.has(id) ? Effect.fail(error) : Effect.andThen(Effect.sleep(slow.has(id) ? 5000 : 0), storage.write(writes))
    })
  })
  return { nodes, slow, full, leader: yield* nodes.awaitLeader }
})

/** Nodes of which one can be stopped and continued, as by SIGSTOP and SIGCONT. It leads. */
const withFreezer = Effect.gen(function*() {
  const system = yield* Clock.Clock
  const runs = Latch.makeUnsafe(true)
  const clock: Clock.Clock = Object.create(system, {
    sleep: {
      value: (duration: Parameters<Clock.Clock["sleep"]>[0]) => Effect.andThen(system.sleep(duration), runs.await)
    }
  })
  let unread: Array<() => void> = []
  const nodes = yield* TestNodes.make({
    transport: (id, _, transport) => ({
      join: (self, receive) =>
        transport.join(self, (...message) => {
          if (id !== "n1" || runs.isOpen()) receive(...message)
          else unread.push(() => receive(...message))
        })
    })
  })
  yield* nodes.awaitLeader
  yield* nodes.stop("n1")
  yield* TestClock.adjust(2000)
  yield* Effect.provideService(nodes.start("n1"), Clock.Clock, clock)
  yield* TestClock.adjust(1000)
  yield* result((yield* nodes.awaitLeader).raft.transfer("n1"))
  const thaw = Effect.sync(() => {
    runs.openUnsafe()
    for (const read of unread) read()
    unread = []
  })
  return { freeze: Effect.sync(() => runs.closeUnsafe()), thaw }
})

const Place = Replicated.command({ payload: {}, success: Schema.Int })

/** Two releases of a service. */
class Early extends Replicated.Service<Early>()("shop/Orders", {
  state: Schema.Int,
  commands: { Place },
  queries: {}
}) {
  static readonly layer = Early.toLayer(0, { Place: (count) => [count + 1, count + 1] })
}

class Late extends Replicated.Service<Late>()("shop/Orders", {
  state: Schema.Int,
  commands: { Place, Cancel: Place },
  queries: {}
}) {
  static readonly layer = Late.toLayer(0, {
    Place: (count) => [count + 1, count + 1],
    Cancel: (count) => [count - 1, count - 1]
  })
}

/** What happens. The log counts from `begin` on. */
type Story = (begin: () => void) => Effect.Effect<unknown, unknown, Scope.Scope>

const stories: Readonly<Record<string, Story>> = {
  "Node crash": (begin) =>
    Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const { id } = yield* nodes.awaitLeader
      begin()
      yield* nodes.stop(id)
      yield* TestClock.adjust(3000)
      yield* nodes.start(id)
      yield* TestClock.adjust(2000)
    }),
  "Paused leader or blocked event loop": (begin) =>
    Effect.gen(function*() {
      const { freeze, thaw } = yield* withFreezer
      begin()
      yield* freeze
      yield* TestClock.adjust(5000)
      yield* thaw
      yield* TestClock.adjust(2000)
    }),
  "Network partition": (begin) =>
    Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const { id } = yield* nodes.awaitLeader
      begin()
      yield* nodes.network.isolate(id)
      yield* TestClock.adjust(8000)
      yield* nodes.network.heal
      yield* TestClock.adjust(2000)
    }),
  "Slow or stalled disk": (begin) =>
    Effect.gen(function*() {
      const { leader, slow } = yield* onDisks
      begin()
      slow.add(leader.id)
      yield* Effect.forkChild(leader.raft.propose(bytes("a")), { startImmediately: true })
      yield* TestClock.adjust(3000)
      slow.clear()
      yield* TestClock.adjust(10_000)
    }),
  "Disk full": (begin) =>
    Effect.gen(function*() {
      const { full, leader } = yield* onDisks
      begin()
      full.add(leader.id)
      yield* result(leader.raft.propose(bytes("a")))
      yield* TestClock.adjust(3000)
    }),
  "Lost log entries": (begin) =>
    Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const { id, raft } = yield* nodes.awaitLeader
      for (const word of ["a", "b", "c"]) yield* result(raft.propose(bytes(word)))
      yield* TestClock.adjust(1000)
      const damaged = nodes.get(id === "n1" ? "n2" : "n1")
      yield* nodes.stop(damaged.id)
      MemoryStorage.damage(damaged.disk, damaged.disk.recovered.log.last - 1)
      begin()
      yield* nodes.start(damaged.id)
      yield* TestClock.adjust(3000)
    }),
  "Certificate expiry": (begin) =>
    Effect.gen(function*() {
      const authority = new Authority("test")
      // Virtual time begins in 1970.
      const { certificate, key } = authority.issue({ name: "m", until: "19700102000000Z" })
      begin()
      yield* startNodeM({ tls: { certificate, key: Redacted.make(key), authority: authority.certificate, isMutual: true } })
      yield* TestClock.adjust("2 days")
    }),
  "Version mismatch": (begin) =>
    Effect.gen(function*() {
      const cluster = yield* TypedCluster.make()
      const first = yield* cluster.start("n1", Late.layer)
      yield* cluster.start("n2", Late.layer)
      yield* cluster.start("n3", Early.layer)
      yield* cluster.lead("n1")
      yield* Effect.sleep("1 second")
      begin()
      yield* Effect.flip(Context.get(first, Late).Cancel())
    }).pipe(Effect.provide(RunningClock.layer))
}

describe("an incident has the lines in the log that the guide shows", () => {
  it("for each incident of the page", () => {
    assert.deepStrictEqual([...incidents.keys()], Object.keys(stories))
  })

  for (const [title, story] of Object.entries(stories)) {
    it.effect(title, () => {
      const lines: Array<{ readonly level: string; readonly text: string }> = []
      const logger = Logger.make(({ logLevel, message }) => {
        const [text] = Array.isArray(message) ? message : [message]
        if (logLevel !== "Debug") lines.push({ level: logLevel, text: String(text) })
      })
      const begin = () => void lines.splice(0)
      return Effect.gen(function*() {
        yield* seeded(story(begin))
        const logged = lines.map(({ text }) => text).join("\n")
        const patterns = (incidents.get(title) ?? []).map(patternOf)
        let place = 0
        for (const pattern of patterns) {
          const found = lines.slice(place).findIndex(({ text }) => pattern.test(text))
          assert.isAtLeast(found, 0, `${pattern} is not in its place in this log:\n${logged}`)
          place += found + 1
        }
        // What calls for somebody must be on the page.
        const others = lines.filter(({ level, text }) =>
          level !== "Info" && !patterns.some((pattern) => pattern.test(text))
        )
        assert.deepStrictEqual(others, [])
      }).pipe(Effect.scoped, Effect.provide(Logger.layer([logger])))
    })
  }
})
