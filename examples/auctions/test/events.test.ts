/** Tests the bounds of the event table. Handlers are plain functions, so this needs no node. */
import { assert, it } from "@effect/vitest"
import { Array, DateTime, Result } from "effect"
import { Table } from "effect-raft"
import { type Activity, ListingId } from "../src/Model.ts"
import * as Events from "../src/service/Events.ts"
import { initial } from "../src/service/State.ts"

const now = DateTime.makeUnsafe("2027-01-01")
const activity: Activity = { _tag: "Listed", listing: ListingId.make(crypto.randomUUID()), title: "Lamp" }

it("keeps the undelivered events and the latest delivered ones", () => {
  const full = Array.range(1, Events.retained + 30).reduce((state) => Events.append(state, activity, now), initial)
  const trimmed = Events.markDelivered(full, Events.retained + 10)
  assert.strictEqual(Table.size(trimmed.events), Events.retained + 20)
  assert.strictEqual(Events.after(trimmed, 0)?.[0].id, 11)
  assert.strictEqual(Events.markDelivered(trimmed, 5), trimmed)
})

it("rejects an event while the backlog is full", () => {
  const full = { ...initial, lastEventId: Events.maxBacklog }
  assert.isTrue(Result.isFailure(Events.tryAppend(full, activity, now)))
  assert.isTrue(Result.isSuccess(Events.tryAppend(Events.markDelivered(full, 1), activity, now)))
})
