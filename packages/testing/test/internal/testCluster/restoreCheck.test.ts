/** Tests which histories are valid after a restore from backup. */
import type { Model, Operation } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import * as RestoreCheck from "../../../src/internal/testCluster/restoreCheck.ts"

interface Action {
  readonly word?: string
}

/** A list of words. Each response is the whole list. */
const list: Model.Model<string, Action, string> = {
  initial: "",
  apply: (words, { word = "" }) => [words + word, words + word]
}

/** The backup is taken at 10 and restored at 20. */
const restoration: RestoreCheck.Restoration = { backup: [10, 10], restore: [20, 20] }

type Request = readonly [invoked: number, word: string | undefined, response: string | undefined]

const verdictWith = <State>(model: Model.Model<State, Action, string>, ...requests: ReadonlyArray<Request>) => {
  const operations = requests.map(([invoked, word, response], client): Operation.Operation<Action, string> => ({
    client: `client ${client}`,
    action: word === undefined ? {} : { word },
    invoked,
    returned: invoked + 1,
    outcome: response === undefined ? { _tag: "Unknown" } : { _tag: "Ok", result: response }
  }))
  return RestoreCheck.check(operations, model, [restoration])._tag
}

const verdictOf = (...requests: ReadonlyArray<Request>) => verdictWith(list, ...requests)

describe("after a restore", () => {
  it("results are compared with the model's isSameResult", () => {
    const model: typeof list = { ...list, isSameResult: (expected, actual) => expected === actual.toLowerCase() }
    assert.strictEqual(verdictWith(model, [1, "a", "A"], [22, undefined, "A"]), "Linearizable")
    assert.strictEqual(verdictWith(model, [1, "a", "A"], [22, undefined, "B"]), "NotLinearizable")
  })

  it("states with the same JSON are distinguished by the model's identify", () => {
    const model: Model.Model<ReadonlySet<string>, Action, string> = {
      initial: new Set(),
      apply: (words, { word }) => word === undefined ? [words, [...words].join("")] : [new Set([...words, word]), ""],
      identify: (words) => [...words].join("")
    }
    for (const order of ["ab", "ba"]) {
      assert.strictEqual(verdictWith(model, [1, "a", ""], [1.5, "b", ""], [22, undefined, order]), "Linearizable")
    }
  })

  it("exactly the writes after the backup are lost", () => {
    assert.strictEqual(verdictOf([1, "a", "a"], [12, "b", "ab"], [22, undefined, "a"]), "Linearizable")
    assert.strictEqual(verdictOf([1, "a", "a"], [12, "b", "ab"], [22, undefined, ""]), "NotLinearizable")
  })

  it("a command without a response may be applied again, however long ago its caller timed out", () => {
    const counted: ReadonlyArray<Request> = [[1, "a", undefined], [12, undefined, "a"], [22, undefined, ""]]
    assert.strictEqual(verdictOf(...counted, [24, undefined, "a"]), "Linearizable")
    assert.strictEqual(verdictOf(...counted, [24, undefined, "aa"]), "NotLinearizable")
  })

  it("a command that completed before the backup is applied exactly once", () => {
    assert.strictEqual(verdictOf([1, "a", "a"], [22, undefined, "aa"]), "NotLinearizable")
  })
})
