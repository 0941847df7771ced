import { assert, it } from "@effect/vitest"
import { Array, Schema } from "effect"
import * as Operator from "../../../src/internal/outbox/operator.ts"
import * as Queue from "../../../src/internal/outbox/queue.ts"
import * as Table from "../../../src/Table.ts"

const names = Operator.namesOf("jobs")
const { handlers } = Operator.operationsOf("jobs")
const call = (name: string, jobs: Queue.Stored, payload: object, now = 0) =>
  Reflect.apply(Reflect.get(handlers, name), undefined, [{ jobs }, payload, undefined, now])

const { fields } = Queue.schemaOf(Schema.Int)
const empty: Queue.Stored = { rows: Table.empty(fields.rows), lastId: 0, token: 0, round: 0, now: 0 }

/** Each item has no group, and the given fields. */
const queueOf = (rows: ReadonlyArray<Partial<Queue.Row>>) =>
  rows.reduce((before, row) => {
    const queue = Queue.add(before, 0, null, 0)
    return Queue.put(queue, queue.lastId, { ...Queue.get(queue, queue.lastId) ?? assert.fail(), ...row })
  }, empty)

it("`isDeadOnly` spares an item that was retried since it was listed", () => {
  const queue = queueOf([{ status: "dead" }, { status: "ready" }, { status: "running" }])
  const [{ jobs }, outcomes] = call(names.deleteItems, queue, { ids: [1, 2, 3, 4], isDeadOnly: true })
  assert.deepStrictEqual(outcomes, ["Done", "NotFound", "NotFound", "NotFound"])
  assert.deepStrictEqual([1, 2, 3].map((id) => Queue.get(jobs, id)?.status), [undefined, "ready", "running"])
})

it("a command takes a limited number of items", () => {
  const accepts = (count: number) =>
    Schema.is(Operator.changeItems.payload)({ ids: Array.range(1, count), isDeadOnly: true })
  assert.deepStrictEqual([accepts(Operator.maxLimit), accepts(Operator.maxLimit + 1)], [true, false])
})

it("the overview has the ten heads that have failed for longest, and no dead letter among them", () => {
  const failing = Array.makeBy(30, (index) => ({ failedAt: 100, failingFor: index, cause: "down" }))
  const queue = queueOf([...failing, { status: "dead", failedAt: 1 }])
  const { heads }: Operator.Overview = call(names.overview, queue, { limit: 200 }, 100)
  assert.strictEqual(heads?.failingFor, 29)
  assert.deepStrictEqual(heads?.oldest.map(({ id }) => id), Array.range(21, 30).toReversed())
})
