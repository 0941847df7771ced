/** `StorageTest` cases for the optional scratch files. */
import { assert, describe } from "@effect/vitest"
import type { NamedFiles, ScratchFile, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Scope from "effect/Scope"
import { skippableTest } from "../skippableTest.ts"
import { type MakeDisk, withStorage } from "./fixtures.ts"

const noScratch = "the storage lacks `files.scratch`: a killed sole node cannot check the commands after its checkpoint"

type Files = Pick<Required<NamedFiles>, "remove" | "scratch">

/** Opens the storage for one use of its files. */
type Session<E> = <A>(use: (files: Files) => Effect.Effect<A, StorageError, Scope.Scope>) => Effect.Effect<
  A,
  E | StorageError
>

const contentsOf = (name: string) => (files: Files) => Effect.map(files.scratch(name), ({ contents }) => [...contents])

const assertClosed = (file: ScratchFile) => assert.throws(() => file.write(Uint8Array.of(1), 0))

export const scratchFileCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("scratch files", () => {
    const test = (title: string, body: (session: Session<E>) => Effect.Effect<void, E | StorageError, Scope.Scope>) =>
      skippableTest(
        title,
        (skip) =>
          Effect.flatMap(
            makeDisk,
            (layer) =>
              body((use) =>
                withStorage(
                  layer,
                  ({ files }) =>
                    files?.scratch === undefined
                      ? skip(noScratch)
                      : use({ remove: (name) => files.remove(name), scratch: files.scratch.bind(files) })
                )
              )
          )
      )

    test("keeps the writes to each file without `sync`, and fills a gap with zeros", (session) =>
      Effect.gen(function*() {
        yield* session((files) =>
          Effect.map(files.scratch("a"), (file) => {
            assert.strictEqual(file.contents.length, 0)
            const bytes = Uint8Array.of(9, 1, 2, 3, 9).subarray(1, 4)
            file.write(bytes, 4)
            file.write(bytes.fill(7).subarray(2), 1)
          })
        )
        yield* session((files) => Effect.map(files.scratch("a"), (file) => file.write(Uint8Array.of(8), 5)))
        assert.deepStrictEqual(yield* session(contentsOf("a")), [0, 7, 0, 0, 1, 8, 3])
        assert.deepStrictEqual(yield* session(contentsOf("b")), [])
      }))

    test("holds 4 MiB, and leaves `contents` unchanged by a write", (session) =>
      Effect.gen(function*() {
        const last = 4 * 1024 * 1024 - 1
        for (const value of [1, 2, 3]) {
          yield* session((files) =>
            Effect.flatMap(files.scratch("a"), (file) => {
              file.write(Uint8Array.of(value), last)
              assert.strictEqual(file.contents[last] ?? 0, value - 1)
              return file.sync
            })
          )
        }
      }))

    test("`remove` deletes a closed file", (session) =>
      Effect.gen(function*() {
        yield* session((files) => Effect.map(files.scratch("a"), (file) => file.write(Uint8Array.of(1), 0)))
        yield* session((files) => files.remove("a"))
        assert.deepStrictEqual(yield* session(contentsOf("a")), [])
      }))

    test("`write` throws once the file or the storage is closed", (session) =>
      Effect.gen(function*() {
        const scope = yield* Effect.scope
        yield* session((files) => Effect.map(Effect.scoped(files.scratch("a")), assertClosed))
        assertClosed(yield* session((files) => Scope.provide(files.scratch("b"), scope)))
      }))
  })
