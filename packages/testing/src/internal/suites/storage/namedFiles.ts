/** `StorageTest` cases for the optional named files. */
import { assert, describe } from "@effect/vitest"
import type { NamedFiles, StorageError } from "effect-raft/Storage"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { skippableTest } from "../skippableTest.ts"
import { type MakeDisk, noFiles, withStorage } from "./fixtures.ts"

const bytesOf = (...texts: ReadonlyArray<string>) => Stream.encodeText(Stream.fromArray(texts))
const textIn = (files: NamedFiles, name: string) => Stream.mkString(Stream.decodeText(files.read(name)))

export const namedFileCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("named files", () => {
    /** Checks the contents of the files after `change`, and again after reopening. */
    const test = (
      title: string,
      expected: Record<string, string>,
      change: (files: NamedFiles) => Effect.Effect<unknown, StorageError>
    ) =>
      skippableTest(title, (skip) =>
        Effect.gen(function*() {
          const layer = yield* makeDisk
          for (const step of [change, () => Effect.void]) {
            yield* withStorage(layer, ({ files }) =>
              Effect.gen(function*() {
                if (files === undefined) return skip(noFiles)
                yield* step(files)
                for (const [name, text] of Object.entries(expected)) {
                  assert.isTrue((yield* textIn(files, name)) === text, `the file ${name} has other contents`)
                }
              }))
          }
        }))

    const long = "0123456".repeat(100_000)

    test("returns the latest contents of each file", { a: "short", "b-2": `<${long}>`, c: "" }, (files) =>
      Effect.all([
        files.write("a", bytesOf(long)),
        files.write("b-2", bytesOf("<", long, ">")),
        files.write("a", bytesOf("short"))
      ]))

    test(
      "keeps the previous contents if a write fails or is interrupted",
      { a: "old" },
      (files) =>
        Effect.gen(function*() {
          yield* files.write("a", bytesOf("old"))
          const failing = files.write("a", Stream.concat(bytesOf(long), Stream.fail("broken")))
          assert.strictEqual(yield* Effect.orDie(Effect.flip(failing)), "broken")
          const reached = yield* Deferred.make<void>()
          const stalled = Stream.fromEffect(Effect.andThen(Deferred.succeed(reached, undefined), Effect.never))
          yield* Effect.raceFirst(files.write("a", Stream.concat(bytesOf(long), stalled)), Deferred.await(reached))
        })
    )

    test("removes only the given file, and ignores a missing one", { a: "", b: "kept" }, (files) =>
      Effect.all([
        files.write("a", bytesOf("gone")),
        files.write("b", bytesOf("kept")),
        files.remove("a"),
        files.remove("c")
      ]))
  })
