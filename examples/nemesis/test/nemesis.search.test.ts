import { Nemesis } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import * as Seeds from "../../../test/fixtures/Seeds.ts"
import { book, bookWithRace } from "../src/Seats.ts"
import { investigate } from "../src/Workload.ts"

describe("the seat service", () => {
  it("sells each seat once if booking is a single command", () => {
    const report = investigate(book, Seeds.amount(3, 3, 1))

    assert.strictEqual(report.verdict, "good", report.why)
  })

  it("sells a seat twice if booking is check-then-act, and the report shows the clients", () => {
    const report = investigate(bookWithRace, 100, [Nemesis.kill, Nemesis.isolate])

    assert.strictEqual(report.verdict, "not linearizable")
    assert.include(report.why, "client")
  })
})
