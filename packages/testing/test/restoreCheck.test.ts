/** Tests which histories are right if an operator has restored the cluster from a backup. */
import type { Model, Operation } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import * as RestoreCheck from "../src/internal/testCluster/restoreCheck.ts"

interface Action {
  readonly word?: string
}

/** A list of words. Each answer is the whole list. */
const list: Model.Model<string, Action, string> = {
  initial: "",
  apply: (words, { word = "" }) => [words + word, words + word]
}

/** The backup is made at 10, and restored at 20. */
const restoration: RestoreCheck.Restoration = { backup: [10, 10], restore: [20, 20] }

type Asked = readonly [invoked: number, word: string | undefined, answer: string | undefined]

const verdictOf = (...asked: ReadonlyArray<Asked>) => {
  const operations = asked.map(([invoked, word, answer], client): Operation.Operation<Action, string> => ({
    client: `client ${client}`,
    action: word === undefined ? {} : { word },
    invoked,
    returned: invoked + 1,
    outcome: answer === undefined ? { _tag: "Unknown" } : { _tag: "Ok", result: answer }
  }))
  return RestoreCheck.check(operations, list, [restoration])._tag
}

describe("after a restoration", () => {
  it("what came after the backup is gone, and nothing else", () => {
    assert.strictEqual(verdictOf([1, "a", "a"], [12, "b", "ab"], [22, undefined, "a"]), "Linearizable")
    assert.strictEqual(verdictOf([1, "a", "a"], [12, "b", "ab"], [22, undefined, ""]), "NotLinearizable")
  })

  it("a command without an answer may count once more, however long ago its caller gave up", () => {
    const counted: ReadonlyArray<Asked> = [[1, "a", undefined], [12, undefined, "a"], [22, undefined, ""]]
    assert.strictEqual(verdictOf(...counted, [24, undefined, "a"]), "Linearizable")
    assert.strictEqual(verdictOf(...counted, [24, undefined, "aa"]), "NotLinearizable")
  })

  it("a command that was answered before the backup counts once", () => {
    assert.strictEqual(verdictOf([1, "a", "a"], [22, undefined, "aa"]), "NotLinearizable")
  })
})
