import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import {
  all,
  Busy,
  Fatal,
  MembershipError,
  NotLeader,
  TransferError,
  Unknown,
  Unreachable
} from "effect-raft/RaftError"
import type * as Replicated from "effect-raft/Replicated"
import { HttpApi, HttpApiEndpoint, HttpApiGroup, OpenApi } from "effect/http-api"

it("the HTTP status of an error indicates whether the request may have happened", () => {
  const error = [...all, Unreachable, MembershipError, TransferError]
  const add = HttpApiEndpoint.post("add", "/add", { success: Schema.Int, error })
  const { paths } = OpenApi.fromApi(HttpApi.make("api").add(HttpApiGroup.make("all").add(add)))
  const responses = paths["/add"]?.post?.responses ?? {}
  const errorsOf = (status: string) =>
    [...JSON.stringify(responses[Number(status)]).matchAll(/schemas\/(\w+?)Encoded/g)].map(([, name]) => name)
      .toSorted()
  assert.deepStrictEqual(errorsOf("503"), ["Busy", "NotLeader", "Unreachable"])
  assert.deepStrictEqual(errorsOf("504"), ["Unknown"])
  assert.deepStrictEqual(errorsOf("500"), ["Fatal"])
  assert.deepStrictEqual(errorsOf("409"), ["MembershipError", "TransferError"])
})

it.effect("all request errors round-trip through one schema, as in an RPC", () =>
  Effect.gen(function*() {
    const codec = Schema.toCodecJson(Schema.Union(all))
    const errors: ReadonlyArray<Replicated.RequestError> = [
      new NotLeader({ leader: "n2" }),
      new Busy({ retryAfter: 250 }),
      new Unknown({ position: undefined }),
      new Fatal({ reason: "Stopped", cause: "its scope was closed" })
    ]
    for (const error of errors) {
      const received = yield* Schema.decodeUnknownEffect(codec)(yield* Schema.encodeEffect(codec)(error))
      assert.strictEqual(received.constructor, error.constructor)
      assert.strictEqual(received.message, error.message)
    }
  }))

it("an error's message includes all its details", () => {
  const unreachable = new Unreachable({ node: "n3", reason: "Absent", detail: "nothing listens there" })
  for (
    const [error, ...facts] of [
      [new NotLeader({ leader: "n2" }), "the leader is n2"],
      [new NotLeader({ leader: undefined }), "no leader is known"],
      [new NotLeader({ leader: undefined, unreachable }), "n3", "nothing listens there"],
      [new Busy({ retryAfter: 250 }), "too many requests", "250 ms"],
      [new Busy({ retryAfter: 250, reason: "n2 lacks it" }), "n2 lacks it", "250 ms"],
      [new Unknown({ position: undefined }), "may have happened"],
      [new Unknown({ position: undefined, reason: "it is in the log" }), "it is in the log"],
      [new Unknown({ position: undefined, unreachable }), "may have happened", "n3", "nothing listens there"],
      [new Fatal({ reason: "Storage", cause: new Error("the disk is full") }), "(Storage): the disk is full"],
      [new Fatal({ reason: "Stopped", cause: "its scope was closed" }), "(Stopped): its scope was closed"]
    ] as const
  ) {
    for (const fact of facts) assert.include(error.message, fact)
  }
})
