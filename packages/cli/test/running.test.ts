import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Schema } from "effect"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import { TestClock } from "effect/testing"
import * as Connect from "../src/internal/connection/connect.ts"
import * as RunningCluster from "./RunningCluster.ts"

const plain = (text: string): string => text.replaceAll(/ +/g, " ").replaceAll(/ $/gm, "")

const Members = Schema.fromJsonString(Schema.Struct({
  members: Schema.Array(Schema.Struct({ id: Schema.String, votes: Schema.Boolean, willVote: Schema.Boolean }))
}))

/** A cluster, and who votes in it, as `effect-raft members` says. */
const start = Effect.fnUntraced(function*(options?: RunningCluster.Options) {
  const cluster = yield* RunningCluster.make(options)
  const votes = Effect.gen(function*() {
    const { out } = yield* cluster.effectRaft("members", "--json")
    const { members } = yield* Schema.decodeEffect(Members)(out)
    return members.map(({ id, votes, willVote }) => `${id} ${votes ? "votes" : willVote ? "learns" : "listens"}`).join()
  })
  return { ...cluster, votes, leader: (yield* cluster.awaitLeader).id }
})

const seeded = RunningCluster.seeded

/** The nodes in the set hear the request for the history under a name that they do not know, as earlier releases do. */
const withEarlier =
  (earlier: ReadonlySet<string>): NonNullable<RunningCluster.Options["transport"]> => (id, _, transport) => ({
    join: (self, receive) =>
      Effect.map(transport.join(self, receive), ({ notes, ...connection }) => ({
        ...connection,
        ...(notes && {
          notes: {
            ...notes,
            listen: (hear) =>
              notes.listen((note, from, isClient) => {
                const text = Buffer.from(note).toString("latin1")
                const heard = earlier.has(id) ? text.replace(`"ask":"leaders"`, `"ask":"unknown"`) : text
                hear(Buffer.from(heard, "latin1"), from, isClient)
              })
          }
        })
      }))
  })

describe("effect-raft", () => {
  it.effect("shows every member, whichever node was named", () =>
    seeded(Effect.gen(function*() {
      const { effectRaft, leader } = yield* start({ named: ["n3"] })

      const { code, out } = yield* effectRaft("status")

      assert.strictEqual(code, 0)
      assert.include(out, `${leader} leads cluster raft in term 1. Entry 2 is committed.`)
      const rows = ["n1", "n2", "n3"].map((id) => ` ${id} ${id} ${id === leader ? "leader 1 2" : "follower 1 2 0"}`)
      for (const row of rows) assert.include(plain(out), row)
      assert.include((yield* effectRaft("explain")).out, `${leader} says:\n  ${leader} leads term 1`)
    })))

  it.effect("names a disk that has lost entries, although the leader has sent them again", () =>
    seeded(Effect.gen(function*() {
      const { effectRaft, get, leader, start: restart, stop } = yield* start()
      const id = ["n1", "n2", "n3"].find((id) => id !== leader) ?? assert.fail("there is nobody else")
      yield* TestClock.adjust(1000)
      const { disk } = get(id)
      yield* stop(id)
      MemoryStorage.damage(disk, 2)
      yield* restart(id)
      yield* TestClock.adjust(5000)

      const said = `the disk of ${id} had lost entry 2 when ${id} started. Check this disk`
      assert.match((yield* effectRaft("status")).out, new RegExp(`^ *${id} .*${said}`, "m"))
      assert.include((yield* effectRaft("explain")).out, `${id} says:\n  ${said}`)
    })))

  it.effect("lists alarms after a restart, and clears them where they are kept", () =>
    seeded(Effect.gen(function*() {
      const { effectRaft, get, leader, start: restart, stop } = yield* start()
      const [id = "", other = ""] = ["n1", "n2", "n3"].filter((id) => id !== leader)
      assert.strictEqual((yield* effectRaft("alarms")).out, "No alarms.")
      const { disk } = get(id)
      yield* stop(id)
      MemoryStorage.damage(disk, 2)
      for (const _ of [1, 2]) {
        yield* restart(id)
        yield* TestClock.adjust(5000)
        yield* stop(id)
      }
      yield* restart(id)
      yield* TestClock.adjust(5000)
      const line = new RegExp(`^ *${id} +disk +1970-01-01 00:00:\\d\\dZ +the disk of ${id} had lost entry 2`, "m")
      for (const question of ["alarms", "status"]) assert.match((yield* effectRaft(question)).out, line)

      assert.strictEqual((yield* effectRaft("alarms", "clear", "--kind", "state")).out, "Nothing to clear.")
      assert.strictEqual((yield* effectRaft("alarms", "clear", other)).out, "Nothing to clear.")
      assert.strictEqual((yield* effectRaft("alarms", "clear", "n9")).code, 2)
      yield* stop(other)
      const { code, err, out } = yield* effectRaft("alarms", "clear", "--json")

      assert.deepStrictEqual([code, err], [1, `${other} does not answer, and keeps its alarms`])
      assert.strictEqual(JSON.parse(out).cleared[0].kind, "disk")
      yield* restart(other)
      assert.strictEqual((yield* effectRaft("alarms")).out, "No alarms.")
      assert.notInclude((yield* effectRaft("status")).out, "larm")
    })))

  it.effect("says why there is no leader", () =>
    seeded(Effect.gen(function*() {
      const { effectRaft, leader, stop } = yield* start()
      const [survivor = "", lost = ""] = ["n1", "n2", "n3"].filter((id) => id !== leader)
      yield* stop(leader)

      const early = yield* effectRaft("status")

      assert.strictEqual(early.code, 1)
      assert.include(early.out, `${leader} leads cluster raft, as others say, and does not answer.`)
      yield* stop(lost)
      yield* TestClock.adjust(3000)
      const { code, out } = yield* effectRaft("status")
      assert.strictEqual(code, 1)
      assert.include(out, "Cluster raft has no leader.")
      assert.include(plain(out), ` ${lost} ${lost} no answer `)
      assert.include(out, `${survivor} says:\n`)
      assert.include(out, "It needs a majority of n1,n2,n3")
      const refused = yield* effectRaft("add", "n4", "n4:1")
      assert.strictEqual(refused.code, 2)
      assert.include(refused.err, "Nothing was changed: the cluster has no leader.")
    })))

  it.effect("adds, promotes and removes members, also twice", () =>
    seeded(Effect.gen(function*() {
      const { effectRaft, leader, start: run, votes } = yield* start()
      for (const id of ["n4", "n5"]) yield* run(id)
      const steps = [
        [["add", "n4", "n4:1", "--metadata", "zone=b", "--priority", "2"], "n1 votes,n2 votes,n3 votes,n4 votes"],
        [["add", "n5", "n5:1", "--learner"], "n1 votes,n2 votes,n3 votes,n4 votes,n5 listens"],
        [["promote", "n5"], "n1 votes,n2 votes,n3 votes,n4 votes,n5 votes"],
        [["remove", "n5"], "n1 votes,n2 votes,n3 votes,n4 votes"],
        [["remove", leader], ["n1", "n2", "n3", "n4"].filter((id) => id !== leader).map((id) => `${id} votes`).join()]
      ] as const
      for (const [args, after] of steps) {
        for (const _ of [1, 2]) {
          const { code, err } = yield* effectRaft(...args)
          assert.strictEqual(code, 0, err)
          assert.strictEqual(yield* votes, after)
        }
      }
      assert.include(plain((yield* effectRaft("members")).out), " n4 n4:1 yes 2 zone=b")
    })))

  it.effect("refuses with the reason of the leader, and names the way out", () =>
    seeded(Effect.gen(function*() {
      const { effectRaft, leader, stop } = yield* start()
      const [lost = "", other = ""] = ["n1", "n2", "n3"].filter((id) => id !== leader)
      const typo = yield* effectRaft("remove", "n33")
      assert.deepStrictEqual([typo.code, typo.err], [2, "Nothing was changed: n33 is not a member"])
      const refusals = [
        [["add", lost, "new:1"], "`effect-raft move` stores a new address"],
        [["add", lost, `${lost}`, "--learner"], `${lost} is a member already, and votes`],
        [["replace", lost, lost, "new:1"], "the new node needs another name"],
        [["replace", lost, other, "new:1"], `${other} is a member already`]
      ] as const
      for (const [args, reason] of refusals) {
        const { code, err } = yield* effectRaft(...args)
        assert.strictEqual(code, 2)
        assert.include(err, reason)
        assert.notMatch(err, /`(?:Replace|Demote)`/)
      }
      yield* stop(lost)
      yield* TestClock.adjust(1000)

      const { code, err } = yield* effectRaft("remove", other)

      assert.strictEqual(code, 2)
      assert.include(err, `Without an answer from ${lost} they have no majority. \`--ignore-health\` makes the change`)
    })))

  it.effect("replaces a lost member once the new one has caught up", () =>
    seeded(Effect.gen(function*() {
      const { effectRaft, leader, start: run, stop, votes } = yield* start()
      const [lost = "", other = ""] = ["n1", "n2", "n3"].filter((id) => id !== leader)
      yield* stop(lost)
      const waiting = yield* Effect.forkChild(effectRaft("replace", lost, "n4", "n4:1"), { startImmediately: true })
      yield* TestClock.adjust(8000)
      assert.isUndefined(waiting.pollUnsafe())
      assert.include(yield* votes, "n4 learns")
      const second = yield* effectRaft("replace", lost, "n5", "n5:1")
      assert.include(second.err, `n4 is about to take the place of ${lost}, and still learns the log`)

      yield* run("n4")

      const { code, err, out } = yield* Fiber.join(waiting)
      assert.strictEqual(code, 0, err)
      assert.include(err, "n4 does not answer the leader. Does it run, and at this address?")
      assert.include(out, `n4 has taken the place of ${lost}.`)
      assert.strictEqual(yield* votes, [leader, other, "n4"].sort().map((id) => `${id} votes`).join())
      assert.strictEqual((yield* effectRaft("replace", lost, "n4", "n4:1")).code, 0)
      assert.strictEqual((yield* effectRaft("replace", "n9", "n5", "n5:1")).code, 2)
    })))

  it.effect("ends when a new voter learns nothing for too long, and says what holds and how to go back", () =>
    seeded(Effect.gen(function*() {
      const { effectRaft, start: run, stop, votes } = yield* start()
      const limited = (...args: ReadonlyArray<string>) => effectRaft(...args, "--timeout", "8s")
      const silent = "Not after 8s: n4 does not answer the leader. Does it run, and at this address?"
      const added = yield* limited("add", "n4", "n4:1")
      assert.strictEqual(added.code, 1)
      assert.include(added.err, silent)
      assert.include(
        added.err,
        "n4 is a member, and votes once it has caught up. `effect-raft remove n4` gives that up."
      )
      assert.strictEqual(yield* votes, "n1 votes,n2 votes,n3 votes,n4 learns")
      const again = yield* Effect.forkChild(effectRaft("add", "n4", "n4:1"), { startImmediately: true })
      yield* TestClock.adjust(9000)
      assert.isUndefined(again.pollUnsafe())
      yield* run("n4")
      assert.strictEqual((yield* Fiber.join(again)).code, 0)
      yield* stop("n4")
      assert.strictEqual((yield* effectRaft("remove", "n4")).code, 0)

      const replaced = yield* limited("replace", "n3", "n5", "n5:1")
      assert.strictEqual(replaced.code, 1)
      assert.include(replaced.err, "n3 stays until n5 has caught up. `effect-raft remove n5` gives that up.")
      assert.strictEqual((yield* effectRaft("remove", "n5")).code, 0)
      assert.strictEqual(yield* votes, "n1 votes,n2 votes,n3 votes")

      assert.strictEqual((yield* limited("add", "n6", "n6:1", "--learner")).code, 0)
      const promoted = yield* limited("promote", "n6")
      assert.strictEqual(promoted.code, 1)
      assert.include(promoted.err, "n6 listens, and votes once it has caught up.")
      // Other changes do not wait for it.
      assert.strictEqual((yield* effectRaft("move", "n6", "elsewhere:1")).code, 0)
      assert.strictEqual((yield* limited("add", "n7", "n7:1", "--learner")).code, 0)
      assert.strictEqual((yield* effectRaft("remove", "n7")).code, 0)
      assert.strictEqual((yield* effectRaft("remove", "n6")).code, 0)
      assert.strictEqual((yield* effectRaft("add", "n8", "n8:1", "--timeout", "20")).code, 2)
      assert.strictEqual(yield* votes, "n1 votes,n2 votes,n3 votes")
    })))

  it.effect("refuses the name of a former member for an empty disk, and takes the member back with its own", () =>
    seeded(Effect.gen(function*() {
      const { disks, effectRaft, start: run, stop, votes } = yield* start()
      yield* run("n4")
      const add = effectRaft("add", "n4", "n4:1")
      for (const _ of [1, 2]) {
        assert.strictEqual((yield* add).code, 0)
        assert.strictEqual((yield* effectRaft("remove", "n4")).code, 0)
      }
      yield* stop("n4")
      const silent = yield* add
      assert.strictEqual(silent.code, 2)
      assert.include(silent.err, "n4 was a member, and can only be added again while it runs with its disk.")

      disks.delete("n4")
      yield* run("n4")
      const another = "Give a node with a new disk a name that no member ever had"
      const refusal = `Nothing was changed: n4 was a member with another disk, and the one at n4:1 is empty. ${another}`
      for (const args of [["add", "n4"], ["replace", "n3", "n4"]]) {
        const { code, err } = yield* effectRaft(...args, "n4:1")
        assert.deepStrictEqual([code, err], [2, refusal])
      }
      assert.strictEqual(yield* votes, "n1 votes,n2 votes,n3 votes")
    })))

  it.effect("goes on with the next leader when one is lost", () =>
    seeded(Effect.gen(function*() {
      const { effectRaft, leader, start: run, stop, votes } = yield* start()
      const adding = yield* Effect.forkChild(effectRaft("add", "n4", "n4:1"), { startImmediately: true })
      yield* TestClock.adjust(2000)
      yield* stop(leader)
      yield* run("n4")

      const { code, err } = yield* Fiber.join(adding)

      assert.strictEqual(code, 0, err)
      assert.include(yield* votes, "n4 votes")
    })))

  it.effect("gives up a replacement when the new member is removed", () =>
    seeded(Effect.gen(function*() {
      const { effectRaft, votes } = yield* start()
      const waiting = yield* Effect.forkChild(effectRaft("replace", "n3", "n4", "n4:1"), { startImmediately: true })
      yield* TestClock.adjust(12_000)

      assert.strictEqual((yield* effectRaft("remove", "n4")).code, 0)

      assert.strictEqual(yield* votes, "n1 votes,n2 votes,n3 votes")
      const { code, err } = yield* Fiber.join(waiting)
      assert.strictEqual(code, 2)
      assert.include(err, "this change is not in force")
      assert.strictEqual(yield* votes, "n1 votes,n2 votes,n3 votes")
    })))

  it.effect("stores a new address, also while a new member learns", () =>
    seeded(Effect.gen(function*() {
      const { effectRaft, votes } = yield* start()
      const adding = yield* Effect.forkChild(effectRaft("add", "n4", "n4:1"), { startImmediately: true })
      yield* TestClock.adjust(3000)

      const { code, err } = yield* effectRaft("move", "n2", "elsewhere:1")

      assert.strictEqual(code, 0, err)
      assert.include(plain((yield* effectRaft("members")).out), " n2 elsewhere:1 yes")
      assert.strictEqual(yield* votes, "n1 votes,n2 votes,n3 votes,n4 learns")
      assert.isUndefined(adding.pollUnsafe())
      const unheard = yield* effectRaft("move", "n4", "nowhere:1")
      assert.strictEqual(unheard.code, 0)
      assert.match(unheard.err, /n4 does not answer there yet: .*Does it run, and at this address\?/)
      assert.strictEqual((yield* effectRaft("move", "n9", "elsewhere:1")).code, 2)
    })))

  it.effect("takes snapshots of a survivor, but not of one that has forgotten what was committed", () =>
    seeded(Effect.gen(function*() {
      const { effectRaft, get, start: run, stop } = yield* start()
      for (const id of ["n2", "n3"]) yield* stop(id)
      yield* TestClock.adjust(5000)
      yield* stop("n1")
      yield* run("n1")
      const forgetful = yield* effectRaft("snapshot", "n1")
      assert.strictEqual(forgetful.code, 2)
      assert.include(forgetful.err, "n1 has taken no snapshot: without a leader a restarted node does not know")

      yield* TestClock.adjust(5000)
      assert.strictEqual((yield* effectRaft("recover", "--yes")).code, 0)
      const { code, out } = yield* effectRaft("snapshot", "n1")
      assert.strictEqual(code, 0)
      assert.strictEqual(out, `n1 has a snapshot up to entry ${(yield* get("n1").raft.status).snapshot}.`)
    })))

  it.effect("waits for an election before it hands over leadership", () =>
    seeded(Effect.gen(function*() {
      const { effectRaft, leader, stop } = yield* start()
      const next = leader === "n1" ? "n2" : "n1"
      yield* stop(leader)

      assert.strictEqual((yield* effectRaft("transfer", next)).out, `${next} leads.`)
    })))

  it.effect("hands over leadership, and takes snapshots", () =>
    seeded(Effect.gen(function*() {
      const { effectRaft, get, leader } = yield* start()
      const next = leader === "n1" ? "n2" : "n1"
      for (const _ of [1, 2]) assert.strictEqual((yield* effectRaft("transfer", next)).out, `${next} leads.`)
      assert.strictEqual((yield* effectRaft("transfer", "n9")).code, 2)

      const { code, out } = yield* effectRaft("snapshot", leader)

      assert.strictEqual(code, 0)
      const { commit, snapshot } = yield* get(leader).raft.status
      assert.strictEqual(out, `${leader} has a snapshot up to entry ${snapshot}.`)
      assert.strictEqual(snapshot, commit)
      assert.include((yield* effectRaft("snapshot")).out, `${next} has a snapshot`)
    })))
})

describe("effect-raft history", () => {
  it.effect("names each leader with its reason, and members that keep no history", () =>
    seeded(Effect.gen(function*() {
      const earlier = new Set<string>()
      const { effectRaft, leader, stop } = yield* start({ transport: withEarlier(earlier) })
      const [next = "", other = ""] = ["n1", "n2", "n3"].filter((id) => id !== leader)
      earlier.add(other)
      yield* effectRaft("transfer", next)
      yield* stop(leader)

      const { code, err, out } = yield* effectRaft("history")

      assert.strictEqual(code, 0)
      const rows = [
        " since term leader because",
        ` 1970-01-01 00:00:0\\dZ 1 ${leader} no leader was known`,
        ` 1970-01-01 00:00:0\\dZ 2 ${next} ${leader} has handed over to ${next}, because \\S+@\\S+ has asked for it`
      ]
      assert.match(plain(out), new RegExp(`^${rows.join("\n")}\n`))
      assert.include(
        err,
        `${other} cannot be asked: it runs a version that does not know this request. Upgrade the node`
      )
      assert.include(err, `${leader} cannot be asked: `)
      yield* stop(next)
      const none = yield* effectRaft("history")
      assert.strictEqual(none.code, 1)
      assert.include(none.err, "No node answers.")
    })))
})

describe("effect-raft recover", () => {
  it.effect("refuses while a majority lives", () =>
    seeded(Effect.gen(function*() {
      const { effectRaft, leader, stop } = yield* start()
      const led = yield* effectRaft("recover", "--yes")
      assert.deepStrictEqual([led.code, led.err], [2, `Nothing was changed: ${leader} leads, so the cluster can go on`])
      yield* stop(leader)

      const { code, err } = yield* effectRaft("recover", "--yes")

      assert.strictEqual(code, 2)
      assert.include(err, "a majority of the voters is left")
    })))

  it.effect("shows what may be lost, asks for the name of the new leader, and lets it lead", () =>
    seeded(Effect.gen(function*() {
      const { effectRaft, stop, type, votes } = yield* start()
      for (const id of ["n1", "n3"]) yield* stop(id)
      yield* TestClock.adjust(3000)
      const shown = yield* effectRaft("recover", "--dry-run")
      assert.strictEqual(shown.code, 0, shown.err)
      assert.include(shown.out, "Survivors: n2.\nGiven up for good: n1, n3.")
      assert.include(shown.out, "Acknowledged commands may be lost")
      for (const refused of [yield* effectRaft("recover"), yield* type(["recover"], "yes")]) {
        assert.strictEqual(refused.code, 2)
        assert.include(refused.err, "Nothing was changed")
      }
      assert.strictEqual(yield* votes, "n1 votes,n2 votes,n3 votes")

      const { code, err, out } = yield* type(["recover"], "n2")

      assert.strictEqual(code, 0, err)
      assert.include(err, "Type the name of the new leader to go on:")
      assert.include(out, "n2 leads.")
      assert.strictEqual(yield* votes, "n2 votes")
    })))
})

it("a node that names no members is asked at the address on which it listens", () => {
  const addresses = ["0.0.0.0:7101", "[::]:7101", "10.0.0.4:7101", "unix:/run/n4.sock"].map(Connect.ownAddress)
  assert.deepStrictEqual(addresses, ["127.0.0.1:7101", "[::1]:7101", "10.0.0.4:7101", "unix:/run/n4.sock"])
})
