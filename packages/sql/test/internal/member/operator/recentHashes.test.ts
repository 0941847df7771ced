/** A member's cache of row hashes. */
import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { RecentHashes } from "../../../../src/internal/member/operator/recentHashes.ts"
import { observe } from "../../../../src/internal/member/replica/changes/observers.ts"
import { encodeV2, scanEnd } from "../../../../src/internal/statements/protocol/commandCodec.ts"

const member = () => {
  const hashes = new RecentHashes(() => Effect.void)
  let [index, reply]: [number, unknown] = [4, undefined]
  const machine = observe({
    apply: () => Effect.succeed([reply]),
    read: () => Effect.void,
    snapshot: Effect.succeed(Stream.empty),
    restore: () => Effect.void,
    repair: { discard: Effect.void }
  }, [hashes])
  const range = (hash: string | undefined, maxBytes = 1, id = "key") =>
    Effect.suspend(() => {
      reply = hash === undefined ? { alreadyApplied: true } : { resultSets: [{ rows: [[hash], []] }] }
      return machine.apply([{ position: { term: 1, index: ++index }, payload: encodeV2({ ...scanEnd, maxBytes, id }) }])
    })
  const steps = {
    range: range("1"),
    end: range("10", 0),
    replayed: range(undefined),
    other: range("100", 0, "other"),
    restore: machine.restore(Stream.empty),
    diverge: machine.repair!.discard
  }
  return { steps, hash: hashes.hashAt({ read: () => Effect.void }, 5) }
}

it.effect.each(
  [
    ["covers its own ranges up to its end", ["range", "other", "range", "end", "range", "restore"], "12"],
    ["is missing before the end", ["range"], null],
    ["is missing after a snapshot has replaced ranges", ["range", "restore", "end"], null],
    ["is missing after a restart", ["replayed", "range", "end"], null],
    ["survives the rebuild of a diverged member", ["range", "diverge", "restore", "end"], "1"]
  ] as const
)("the hash of a comparison %s", ([, names, expected]) =>
  Effect.gen(function*() {
    const { hash, steps } = member()
    for (const name of names) yield* steps[name]
    assert.strictEqual(yield* hash, expected)
  }))
