/** The position of a `wake` lies between two entries, and only the later entry confirms it. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { seeded } from "../../../../../test/fixtures/TestNodes.ts"
import * as MixedCluster from "../parts/MixedCluster.ts"
import * as Bank from "./Bank.ts"

it.effect("a disk is reset if the log has lost only the entry of its last `wake`", () =>
  seeded(Effect.gen(function*() {
    const bank = new Bank.BankDisk()
    const node: MixedCluster.NodeOf = (_, options) => Bank.layer(bank, options)
    const { leader, start, stop } = yield* MixedCluster.make({ ids: ["n1"], node })
    yield* TestClock.adjust(3300)
    const { last, term } = yield* leader.raft.status
    yield* stop(leader.id)
    const lost = { account: { ...bank.content.account, balance: -1 }, position: { term, index: last + 0.5 } }
    bank.journal.push(lost)
    yield* start(leader.id)
    yield* TestClock.adjust(3000)
    assert.strictEqual(bank.resets, 1)
    assert.notDeepInclude(bank.journal, lost)
  })))
