/** `TransportTest` cases for clients that dial. They are skipped for a transport without `dial`. */
import { assert } from "@effect/vitest"
import type { Contact } from "effect-raft/Transport"
import * as Effect from "effect/Effect"
import { eventually } from "../../../Stage.ts"
import type { Declare } from "./declareCase.ts"

export const dialling = (on: Declare): void => {
  on(
    "Dialling",
    "connects to a node by address, and gets its ID",
    Effect.fnUntraced(function*(stage, lacks) {
      const rights: Array<boolean | undefined> = []
      const a = yield* stage.join("a")
      a.notes?.listen((_note, _from, isClient, isOperator) => void (isClient && rights.push(isOperator)))
      const client = yield* stage.join("client", { isClient: true })
      const { dial, notes } = client
      if (dial === undefined || notes === undefined) return lacks(dial === undefined ? "dial" : "notes")
      const { address } = yield* stage.member("a")

      for (const contact of [{ address }, { id: "a", address }]) {
        assert.strictEqual(yield* Effect.orDie(dial(contact)), "a")
        assert.isTrue(notes.send("a", new Uint8Array(1)))
      }
      yield* eventually("a side-channel message arrives", () => rights.length > 0)
      assert.isBoolean(rights[0], "`notes.listen` must pass `isOperator`, or no client can administer the cluster")
    })
  )

  on(
    "Dialling",
    "gets the reason for a failed connection",
    Effect.fnUntraced(function*(stage, lacks) {
      yield* stage.join("a", { cluster: "another" })
      yield* stage.join("b")
      const { dial } = yield* stage.join("client", { isClient: true })
      if (dial === undefined) return lacks("dial")
      const a = yield* stage.member("a")
      const b = yield* stage.member("b")
      const absent = yield* stage.member("nobody")

      const outcome = (contact: Contact) =>
        Effect.match(dial(contact), { onSuccess: () => "connected", onFailure: ({ reason }) => reason })
      assert.strictEqual(yield* outcome(a), "Cluster")
      assert.strictEqual(yield* outcome(absent), "Absent")
      assert.include(["Name", "Absent"], yield* outcome({ ...b, id: "c" }))
    })
  )
}
