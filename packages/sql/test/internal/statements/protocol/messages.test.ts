/** The heads of remote requests and responses. */
import { assert, it } from "@effect/vitest"
import { Busy, NotLeader, Unknown } from "effect-raft/RaftError"
import {
  requestCodec,
  type RequestHead,
  responseCodec,
  type ResponseHead
} from "../../../../src/internal/statements/protocol/messages.ts"
import { Reader, written } from "../../../../src/internal/statements/protocol/valueCodec.ts"

const messageOf = (head: string): Uint8Array =>
  written((writer) => {
    writer.byte(0xdc)
    writer.byte(1)
    writer.text(head)
    writer.natural(0)
  }).slice()

const jsonOf = (message: Uint8Array): unknown => JSON.parse(new Reader(message.subarray(2)).text())

const contention = { name: "a.1", conflicts: 0 }
const next = { _tag: "Next", base: 7, ignoresForeignKeys: false, contention } as const
const withLease = { ...next, contention: { ...contention, lease: 5000 } }

it("a head is plain JSON, without undefined or unknown fields", () => {
  const head: RequestHead = { ...withLease, known: undefined }
  assert.deepStrictEqual(jsonOf(requestCodec.encode(head, [])), next)
})

it("a client cannot set its own lease", () => {
  assert.deepStrictEqual(requestCodec.decode(messageOf(JSON.stringify(withLease))).head, next)
})

it("the `null` that 0.13.0 writes for an undefined field is undefined", () => {
  const request = messageOf(JSON.stringify({ ...next, known: null, contention: { ...contention, takesTurns: null } }))
  assert.deepStrictEqual(requestCodec.decode(request).head, {
    ...next,
    known: undefined,
    contention: { ...contention, takesTurns: undefined }
  })
  assert.deepStrictEqual(responseCodec.decode(messageOf(`{"_tag":"Done","earlier":[{"next":null}]}`)).head, {
    _tag: "Done",
    earlier: [{ next: undefined }]
  })
})

it.each([
  "null",
  "{",
  `{"_tag":"Other"}`,
  JSON.stringify({ ...next, base: null }),
  JSON.stringify({ ...next, base: 0.5 }),
  JSON.stringify({ ...next, more: -1 }),
  JSON.stringify({ _tag: "Unreserve", name: "n".repeat(101) })
])("the invalid head %# is rejected", (head) => {
  assert.throws(() => requestCodec.decode(messageOf(head)))
})

it("a number that JSON would turn into `null` is not sent", () => {
  assert.throws(() => requestCodec.encode({ _tag: "CatchUp", options: { maxAge: Number.NaN } }, []))
})

it.each<ResponseHead>([
  { _tag: "Done", next: { known: "null", saw: "", base: 0, isOver: false }, lease: 0.5, hasUnreserved: true },
  { _tag: "Lost", question: "SELECT null [é]" },
  { _tag: "Failed", error: new NotLeader({ leader: undefined }) },
  { _tag: "Failed", error: new Busy({ retryAfter: 10 }) },
  { _tag: "Failed", error: new Unknown({ position: undefined, reason: "lost" }) }
])("response %# survives a round trip", (head) => {
  assert.deepStrictEqual(responseCodec.decode(responseCodec.encode(head, [])).head, head)
})
