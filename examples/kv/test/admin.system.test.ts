import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { MembershipError, TransferError } from "effect-raft/RaftError"
import { eventually } from "../../../test/fixtures/eventually.ts"
import * as Reply from "../src/Reply.ts"
import { request, requestJson } from "./Client.ts"
import * as Cluster from "./Cluster.ts"

interface Status {
  readonly id: string
  readonly leader: string | null
  readonly last: number
  readonly membershipIndex: number
  readonly members: ReadonlyArray<{ readonly id: string; readonly address: string; readonly role: string }>
}

const statusOf = (http: string) => Effect.map(request(http, "GET", "/status"), ({ text }): Status => JSON.parse(text))

/** A node's view of the members, as `n1 n2 n3?`. A question mark denotes a learner. */
const membersOf = (http: string) =>
  Effect.map(
    statusOf(http),
    ({ members }) => members.map(({ id, role }) => (role === "voter" ? id : `${id}?`)).join(" ")
  )

/** Two initial members with an elected leader, and a third node that waits to be added. */
const start = Effect.gen(function*() {
  const { nodes } = yield* Cluster.start(["n1", "n2"], { joining: ["n3"] })
  const [one, two, third] = nodes
  if (one === undefined || two === undefined || third === undefined) return yield* Effect.die("three nodes are needed")
  const both = Effect.forEach([one, two], ({ http }) => statusOf(http))
  const [found] = yield* eventually("both nodes agree on a leader", both, {
    until: ([a, b]) => typeof a?.leader === "string" && a.leader === b?.leader
  })
  const [leader, follower] = found?.leader === "n1" ? [one, two] : [two, one]
  yield* requestJson(leader.http, "PUT", "/kv/a", "1")
  return { leader, follower, third }
})

const n3 = (role: string) => JSON.stringify({ id: "n3", address: "host:3", role })

const indexOf = (response: readonly [number, unknown]) => {
  assert.deepStrictEqual([response[0], Object.keys(Object(response[1]))], [200, ["index"]])
  return Number(Object(response[1]).index)
}

describe.concurrent("members", () => {
  it.live("are added as learners, promoted and removed, and each response has the entry's index", () =>
    Effect.gen(function*() {
      const { leader, third } = yield* start

      const added = indexOf(yield* requestJson(leader.http, "POST", "/admin/members", n3("learner")))
      assert.strictEqual(yield* membersOf(leader.http), "n1 n2 n3?")
      assert.deepInclude((yield* statusOf(leader.http)).members, { id: "n3", address: "host:3", role: "learner" })
      yield* eventually("the learner has the key", requestJson(third.http, "GET", "/kv/a?consistency=stale"), {
        until: ([status]) => status === 200
      })
      const promoted = indexOf(yield* requestJson(leader.http, "POST", "/admin/members/n3/promote"))
      yield* eventually("n3 has applied its promotion", membersOf(third.http), {
        until: (members) => members === "n1 n2 n3"
      })
      // On a busy machine, the leader rejects the removal until the other voter has responded again.
      const remove = requestJson(leader.http, "DELETE", "/admin/members/n3")
      const removed = indexOf(
        yield* eventually("the leader no longer waits for the other voter", remove, {
          until: ([, body]) => !JSON.stringify(body).includes("Without a response")
        })
      )
      yield* eventually("n3 has applied its removal", membersOf(third.http), {
        until: (members) => members === "n1 n2"
      })

      assert.isTrue(added < promoted && promoted < removed, `${added} ${promoted} ${removed}`)
    }))

  it.live("are added as voters in one request, with IDs that need percent-encoding in a path", () =>
    Effect.gen(function*() {
      const { leader, third } = yield* start
      indexOf(yield* requestJson(leader.http, "POST", "/admin/members", n3("voter")))
      yield* eventually("n3 is a member again", membersOf(third.http), { until: (members) => members === "n1 n2 n3" })

      const name = "a/b ü%"
      const body = JSON.stringify({ id: name, address: "host:4", role: "learner" })
      indexOf(yield* requestJson(leader.http, "POST", "/admin/members", body))
      indexOf(yield* requestJson(leader.http, "DELETE", `/admin/members/${encodeURIComponent(name)}`))
    }))

  it.live("can move to another address", () =>
    Effect.gen(function*() {
      const { follower, leader } = yield* start
      const { id } = yield* statusOf(follower.http)
      const address = "elsewhere:7301"

      indexOf(yield* requestJson(leader.http, "PUT", `/admin/members/${id}`, JSON.stringify({ address })))
      indexOf(yield* requestJson(leader.http, "PUT", `/admin/members/${id}`, JSON.stringify({ address })))

      assert.deepInclude((yield* statusOf(leader.http)).members.find((member) => member.id === id), { address })
      assert.strictEqual(yield* membersOf(leader.http), "n1 n2")
      assert.strictEqual(
        (yield* requestJson(leader.http, "PUT", "/admin/members/n9", JSON.stringify({ address })))[0],
        404
      )
      assert.strictEqual((yield* requestJson(leader.http, "PUT", `/admin/members/${id}`, `{"address":"host"}`))[0], 400)
    }))

  it.live("can have a Unix socket address", () =>
    Effect.gen(function*() {
      const { leader } = yield* start
      const member = { id: "n3", address: "unix:/run/kv/n3.sock", role: "learner" }

      indexOf(yield* requestJson(leader.http, "POST", "/admin/members", JSON.stringify(member)))

      assert.deepInclude((yield* statusOf(leader.http)).members, member)
    }))

  it.live("are changed only if `expected` matches the current membership", () =>
    Effect.gen(function*() {
      const { leader } = yield* start
      const index = indexOf(yield* requestJson(leader.http, "POST", "/admin/members?expected=0", n3("learner")))
      // The leader records the new member's disk ID in an entry, which does not count as a membership change.
      const status = yield* eventually("the new member's disk ID is recorded", statusOf(leader.http), {
        until: ({ last }) => last > index
      })

      assert.strictEqual(status.membershipIndex, index)
      const stale = yield* requestJson(leader.http, "DELETE", "/admin/members/n3?expected=0")
      const detail = `the current membership is from entry ${index}`
      assert.deepStrictEqual(stale, [409, { _tag: "MembershipError", reason: "Stale", detail }])
      indexOf(yield* requestJson(leader.http, "DELETE", `/admin/members/n3?expected=${index}`))
    }))

  it.live("are unchanged by invalid requests", () =>
    Effect.gen(function*() {
      const { leader: { http } } = yield* start
      const again = JSON.stringify({ id: "n1", address: "host:1", role: "voter" })
      const detail = "n1 is already a member with a different address or attributes: `Replace` changes them"
      const invalid = { _tag: "MembershipError", reason: "Invalid", detail }
      assert.deepStrictEqual(yield* requestJson(http, "POST", "/admin/members", again), [400, invalid])
      for (const [method, path] of [["POST", "/admin/members/n9/promote"], ["DELETE", "/admin/members/n9"]] as const) {
        assert.deepStrictEqual(yield* requestJson(http, method, path), [404, { _tag: "MemberNotFound" }])
      }
      const bodies = [
        "",
        "{",
        "[]",
        `{"id":"n3","address":"host:3"}`,
        `{"id":"n3","address":"host:3","role":"king"}`,
        `{"id":"n3","address":"host","role":"voter"}`,
        `{"id":"n3","address":"host:0","role":"voter"}`,
        `{"id":"n3","address":"unix:","role":"voter"}`,
        `{"id":"","address":"host:3","role":"voter"}`,
        `{"id":"n3 ","address":"host:3","role":"voter"}`,
        `{"id":"\\ud800","address":"host:3","role":"voter"}`,
        `{"id":"${"n".repeat(256)}","address":"host:3","role":"voter"}`
      ]
      for (const body of bodies) {
        const [status, response] = yield* requestJson(http, "POST", "/admin/members", body)
        assert.deepStrictEqual([status, Object(response)._tag], [400, "BadRequest"], body)
      }
      assert.strictEqual((yield* requestJson(http, "POST", "/admin/members", "x".repeat(20_000)))[0], 413)
      assert.strictEqual((yield* requestJson(http, "DELETE", "/admin/members/n2?expected=x"))[0], 400)
      assert.strictEqual((yield* requestJson(http, "DELETE", "/admin/members/%ff"))[0], 400)
      assert.strictEqual(yield* membersOf(http), "n1 n2")
    }))
})

describe.concurrent("leadership", () => {
  it.live("is transferred, and the response names the new leader", () =>
    Effect.gen(function*() {
      const { follower, leader } = yield* start

      const response = yield* requestJson(leader.http, "POST", "/admin/transfer", JSON.stringify({ to: follower.id }))

      assert.deepStrictEqual(response, [200, { leader: follower.id }])
      assert.strictEqual((yield* requestJson(follower.http, "PUT", "/kv/a", "2"))[0], 200)
      assert.strictEqual((yield* requestJson(leader.http, "DELETE", "/admin/transfer"))[0], 421)
    }))

  it.live("is not transferred if there is no eligible target", () =>
    Effect.gen(function*() {
      const { leader: { http, id } } = yield* start
      yield* requestJson(http, "POST", "/admin/members", n3("learner"))
      const to = (name: string) => requestJson(http, "POST", "/admin/transfer", JSON.stringify({ to: name }))

      assert.deepStrictEqual(yield* to(id), [200, { leader: id }])
      for (const name of ["n3", "n9"]) {
        assert.deepStrictEqual(yield* to(name), [400, { _tag: "TransferError", reason: "NotVoter" }])
      }
      assert.strictEqual((yield* requestJson(http, "POST", "/admin/transfer", `{"to":1}`))[0], 400)
      assert.strictEqual((yield* requestJson(http, "PUT", "/kv/a", "2"))[0], 200)
    }))
})

describe.concurrent("a snapshot", () => {
  it.live("is taken on any node and includes all acknowledged writes, and the response has its last index", () =>
    Effect.gen(function*() {
      const { follower, leader } = yield* start
      for (const { http } of [leader, follower]) {
        const { index: written }: { readonly index: number } = JSON.parse(
          (yield* request(leader.http, "PUT", "/kv/b", { body: "2" })).text
        )

        const index = indexOf(yield* requestJson(http, "POST", "/admin/snapshot"))

        assert.isAtLeast(index, written)
        const [, explained] = yield* requestJson(http, "GET", "/admin/explain")
        assert.strictEqual(Object(explained).log.snapshot, index)
      }
    }))
})

describe.concurrent("an operator", () => {
  it.live("can abort a transfer, even if none is in progress", () =>
    Effect.gen(function*() {
      const { leader: { http } } = yield* start

      assert.deepStrictEqual(yield* requestJson(http, "DELETE", "/admin/transfer"), [200, {}])
    }))

  it.live("can add a witness with metadata, but not with an invalid priority", () =>
    Effect.gen(function*() {
      const { leader: { http } } = yield* start
      const member = { id: "n3", address: "host:3", role: "learner", metadata: { zone: "c" }, isWitness: true }
      const add = (body: object) => requestJson(http, "POST", "/admin/members", JSON.stringify(body))

      assert.strictEqual((yield* add({ ...member, priority: -1 }))[0], 400)
      indexOf(yield* add({ ...member, priority: 2 }))

      assert.deepStrictEqual((yield* statusOf(http)).members.at(-1), { id: "n3", address: "host:3", role: "learner" })
    }))

  it.live("is redirected to the leader by every other node, for every request", () =>
    Effect.gen(function*() {
      const { follower, leader, third } = yield* start
      const requests = [
        ["POST", "/admin/members", n3("voter")],
        ["POST", "/admin/members/n3/promote", undefined],
        ["DELETE", "/admin/members/n3", undefined],
        ["POST", "/admin/transfer", `{"to":"n1"}`],
        ["DELETE", "/admin/transfer", undefined]
      ] as const
      const responses = (http: string) =>
        Effect.forEach(requests, ([method, path, body]) => requestJson(http, method, path, body), {
          concurrency: "unbounded"
        })
      const [sent, lost] = yield* Effect.all([responses(follower.http), responses(third.http)], { concurrency: 2 })
      const notLeader = { _tag: "NotLeader", leader: { id: leader.id, http: leader.http } }
      for (const response of sent) assert.deepStrictEqual(response, [421, notLeader])
      for (const response of lost) assert.deepStrictEqual(response, [421, { _tag: "NotLeader", leader: null }])
    }))

  it.live("gets the allowed methods with a 405", () =>
    Effect.gen(function*() {
      const { leader: { http } } = yield* start
      for (
        const [path, allowed] of [
          ["/admin/members", "POST"],
          ["/admin/transfer", "POST, DELETE"],
          ["/admin/snapshot", "POST"],
          ["/admin/members/n1", "PUT, DELETE"],
          ["/admin/members/n1/promote", "POST"]
        ] as const
      ) {
        const { headers, status } = yield* request(http, "PATCH", path)
        assert.deepStrictEqual([status, headers["allow"]], [405, allowed])
      }
      for (const path of ["/admin/", "/admin/members/", "/admin/members/n1/demote", "/admin/nothing"]) {
        assert.strictEqual((yield* request(http, "POST", path)).status, 404)
      }
    }))
})

describe("a response", () => {
  it("to an operator request has a status for each error reason", () => {
    const statusOf = (error: MembershipError | TransferError) => Reply.ofError(error, () => undefined).status
    const change = (reason: MembershipError["reason"]) => statusOf(new MembershipError({ reason, detail: "" }))
    const transfer = (reason: TransferError["reason"]) => statusOf(new TransferError({ reason }))

    assert.deepStrictEqual([change("Pending"), change("Stale"), change("Invalid")], [409, 409, 400])
    assert.deepStrictEqual([transfer("NotVoter"), transfer("Superseded"), transfer("Timeout")], [400, 409, 504])
  })
})
