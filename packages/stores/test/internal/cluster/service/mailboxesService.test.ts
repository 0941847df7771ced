import * as StateMachineTest from "@effect-raft/testing/StateMachineTest"
import { IndexSet } from "../../../../src/internal/cluster/service/indexSet.ts"
import type { Payload } from "../../../../src/internal/cluster/service/mailboxesApi.ts"
import { Mailboxes } from "../../../../src/internal/cluster/service/mailboxesService.ts"

const ann = { shard: "default:1", type: "User", entity: "ann" }
const order = { shard: "default:2", type: "Workflow/Order", entity: "o1" }
const millis = 35_000
const retention = 1000

const save = (id: string, key: string | null, address: typeof ann, tag = "run", limit: number | null = null) =>
  Mailboxes.encodeCommand("Save", { ...address, id, key, tag, limit, text: `request ${id}`, deliverAt: 0 })

type Reply = Payload<"Reply">["replies"][number]

const reply = (runner: string | null, id: string, request: string, rest: Partial<Reply> = {}) =>
  Mailboxes.encodeCommand("Reply", {
    replies: [{ id, request, text: `reply ${id}`, sequence: null, at: 1_000, isFinal: true, ...rest }],
    runner,
    retention
  })

const address = { address: "a:1", shards: ["default:1", "default:2"], millis }

StateMachineTest.suite("Mailboxes", {
  machine: Mailboxes.layer.machine,
  commands: [
    Mailboxes.encodeCommand("Register", { address: "a:1", text: "a", isHealthy: true, millis }),
    Mailboxes.encodeCommand("Register", { address: "b:1", text: "b", isHealthy: true, millis }),
    Mailboxes.encodeCommand("SetHealth", { address: "b:1", isHealthy: false }),
    Mailboxes.encodeCommand("Acquire", address),
    Mailboxes.encodeCommand("Refresh", address),
    save("1", "key", ann),
    save("2", "key", ann),
    save("3", null, ann),
    save("4", null, ann, "run", 2),
    reply("a:1", "11", "3", { sequence: 0 }),
    Mailboxes.encodeCommand("Note", { id: "12", request: "3", text: "ack", reply: "11" }),
    Mailboxes.encodeCommand("Note", { id: "13", request: "3", text: "interrupt", reply: null }),
    reply("a:1", "14", "3"),
    reply("b:1", "15", "1"),
    reply("a:1", "16", "1"),
    reply("a:1", "17", "1"),
    Mailboxes.encodeCommand("ClearReplies", { request: "1", expected: "16" }),
    save("5", "run", order),
    save("6", "activity", order, "activity"),
    reply("a:1", "18", "6", { isFinal: false }),
    reply("a:1", "19", "5"),
    Mailboxes.encodeCommand("DeleteFinished", { type: "User", before: 2_000, limit: 1 }),
    reply(null, "20", "1"),
    Mailboxes.encodeCommand("RunAgain", { request: "1", expected: "20" }),
    reply(null, "20", "1"),
    Mailboxes.encodeCommand("Note", { id: "21", request: "3", text: "ack", reply: "11", isOnce: true }),
    Mailboxes.encodeCommand("Evict", { address: "b:1", until: 0 }),
    Mailboxes.encodeCommand("Release", { address: "a:1", shard: "default:1" }),
    Mailboxes.encodeCommand("Unregister", { address: "b:1" }),
    Mailboxes.encodeCommand("ClearAddress", { type: "User", entity: "ann", last: 0 }),
    Mailboxes.encodeCommand("ClearAddress", { type: "User", entity: "ann" })
  ],
  queries: [
    { tag: "Size", payload: {} },
    { tag: "Runners", payload: {} },
    { tag: "ByKey", payload: { key: "key" } },
    { tag: "Requests", payload: { type: "User", entity: "ann", tag: "run", after: "" } },
    { tag: "Answers", payload: { ids: ["1", "3", "5", "6"], isAll: true, skip: 0 } },
    { tag: "Letters", payload: { names: [["1", null], ["3", null]], now: 0 } },
    {
      tag: "Unread",
      payload: { shards: address.shards, now: 0, limit: 1, addresses: [ann], claimed: IndexSet.of([6]) }
    },
    { tag: "Letters", payload: { names: [["1", null], ["3", "13"]], now: 0 } },
    { tag: "Answers", payload: { ids: ["1", "3", "5", "6"], isAll: false, skip: 0 } },
    { tag: "Requests", payload: { type: "User", entity: "ann", tag: "run", after: "1" } },
    { tag: "LastPlace", payload: { type: "User", entity: "ann" } },
    { tag: "Processes", payload: { address: "a:1" } },
    { tag: "Count", payload: { after: null, time: 0 } },
    { tag: "Failures", payload: { after: null } }
  ]
})
