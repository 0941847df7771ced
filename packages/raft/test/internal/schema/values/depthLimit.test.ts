/** Tests that values nested deeply enough to risk a stack overflow are rejected deterministically. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, HashMap, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { CommandFailed } from "effect-raft/StateMachine"
import { isExhaustion } from "../../../../src/internal/primitives/resourceErrors.ts"
import * as LosslessCodec from "../../../../src/internal/schema/codec/lossless/losslessCodec.ts"
import { retryUnchecked } from "../../../../src/internal/schema/codec/parsers/uncheckedCodec.ts"

interface Tree {
  readonly below: ReadonlyArray<Tree>
}
const Tree: Schema.Codec<Tree> = Schema.Struct({
  below: Schema.Array(Schema.suspend((): Schema.Codec<Tree> => Tree))
})

const treeOf = (levels: number): Tree => {
  let tree: Tree = { below: [] }
  for (let level = 1; level < levels; level++) tree = { below: [tree] }
  return tree
}

class Trees extends Replicated.Service<Trees>()("test/Trees", {
  state: Schema.HashMap(Schema.String, Schema.Any),
  commands: {
    Put: Replicated.command({ payload: { tree: Tree }, success: Schema.Void }),
    Grow: Replicated.command({ payload: { levels: Schema.Int }, success: Schema.Void }),
    Loop: Replicated.command({ payload: {}, success: Schema.Void })
  },
  queries: {}
}) {
  static readonly layer = Trees.toLayer(HashMap.empty(), {
    Put: (trees, { tree }) => [HashMap.set(trees, "put", tree), undefined],
    Grow: (trees, { levels }) => [HashMap.set(trees, "grown", treeOf(levels)), undefined],
    Loop: (trees) => {
      const loop: Record<string, unknown> = {}
      loop["self"] = [loop]
      return [HashMap.set(trees, "loop", loop), undefined]
    }
  })
}

const apply = (payload: Uint8Array) =>
  Effect.flatMap(Trees.layer.machine, ({ apply }) => apply([{ position: { term: 1, index: 1 }, payload }]))

describe("a deeply nested value", () => {
  it.effect("is applied up to the limit, and not written to the log beyond it", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* apply(Trees.encodeCommand("Put", { tree: treeOf(490) })), [undefined])

      assert.throws(() => Trees.encodeCommand("Put", { tree: treeOf(510) }), /not written to the log.*1000 levels/)
      assert.throws(() => Trees.encodeCommand("Put", { tree: treeOf(100_000) }), /not written to the log.*1000 levels/)
    }))

  it.effect.each(
    [
      ["a state that has grown too deep", Trees.encodeCommand("Grow", { levels: 100_000 })],
      ["a cyclic state", Trees.encodeCommand("Loop", {})]
    ] as const
  )("fails its command, and not the node: %s", ([, command]) =>
    Effect.gen(function*() {
      const [reply] = yield* apply(command)

      assert.match(reply instanceof CommandFailed ? String(reply.defect) : "", /1000 levels deep, or contains itself/)
    }))

  it("fails to encode as a result if it is cyclic", () => {
    const below: Array<Tree> = []
    below.push({ below })
    assert.throws(() => LosslessCodec.make(Tree).encode({ below }))
  })

  it("causes an error that is recognized as stack exhaustion, even inside a schema", () => {
    const decode = Schema.decodeUnknownSync(Tree)
    const errorOf = (input: unknown): unknown => {
      try {
        return decode(input)
      } catch (error) {
        return error
      }
    }
    assert.isTrue(isExhaustion(errorOf(treeOf(100_000))))
    assert.isFalse(isExhaustion(errorOf({ below: 1 })))
  })
})

describe("a stack overflow", () => {
  const full = new RangeError("Maximum call stack size exceeded")

  it("is found in an error's cause chain, even if the chain is cyclic", () => {
    const error = new Error("outer")
    error.cause = error
    assert.isFalse(isExhaustion(error))
    assert.isTrue(isExhaustion(new Error("outer", { cause: new Error("inner", { cause: full }) })))
  })

  it("is not mistaken for a failed check", () => {
    const parse = retryUnchecked((_, options) => {
      if (options?.disableChecks === true) return 1
      throw full
    })
    assert.throws(() => parse(1), full.message)
  })
})
