/**
 * Effect changes these interfaces in patch versions, and its modules may throw a `TypeError` if a new method is
 * missing. `node scripts/effectRelease.ts VERSION` runs these tests against another version.
 */
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, expectTypeOf, it } from "@effect/vitest"
import { Effect } from "effect"
import { MessageStorage, RunnerStorage } from "effect/cluster"
import { KeyValueStore, PersistedQueue, RateLimiter } from "effect/persistence"
import { readFileSync } from "node:fs"
import * as TestStores from "./TestStores.ts"

const namesOf = (service: object) => Object.keys(service).sort()

describe("the stores", () => {
  // These are type-level checks. They also catch a method that Effect adds as optional.
  it("implement exactly these methods", () => {
    expectTypeOf<keyof MessageStorage.Encoded>().toEqualTypeOf<
      | "saveEnvelope"
      | "saveReply"
      | "clearReplies"
      | "requestIdForPrimaryKey"
      | "requestsForAddress"
      | "repliesFor"
      | "repliesForUnfiltered"
      | "unprocessedMessages"
      | "unprocessedMessagesById"
      | "resetRequests"
      | "resetAddresses"
      | "clearAddress"
      | "resetShards"
      | "deleteProcessed"
      | "withTransaction"
    >()
    expectTypeOf<keyof RunnerStorage.Encoded>().toEqualTypeOf<
      "getRunners" | "register" | "unregister" | "setRunnerHealth" | "acquire" | "refresh" | "release" | "releaseAll"
    >()
    expectTypeOf<keyof KeyValueStore.KeyValueStore>().toEqualTypeOf<
      | "~effect/persistence/KeyValueStore"
      | "get"
      | "getUint8Array"
      | "set"
      | "remove"
      | "clear"
      | "clearPrefix"
      | "size"
      | "keys"
      | "modify"
      | "modifyUint8Array"
      | "has"
      | "isEmpty"
    >()
    expectTypeOf<keyof PersistedQueue.PersistedQueueStore["Service"]>().toEqualTypeOf<"offer" | "take" | "cleanup">()
    expectTypeOf<keyof RateLimiter.RateLimiterStore["Service"]>().toEqualTypeOf<
      "fixedWindow" | "tokenBucket" | "adaptiveConsume" | "adaptiveFeedback"
    >()
  })

  it.effect("have the same methods as Effect's own stores", () =>
    Effect.gen(function*() {
      const ownMessages = namesOf(yield* MessageStorage.MessageStorage)
      assert.deepStrictEqual(ownMessages, namesOf(MessageStorage.noop))
      const ownRunners = namesOf(yield* RunnerStorage.RunnerStorage)
      assert.deepStrictEqual(ownRunners, namesOf(yield* RunnerStorage.makeMemory))

      const inMemory = Effect.provide([
        KeyValueStore.layerMemory,
        PersistedQueue.layerStoreMemory,
        RateLimiter.layerStoreMemory
      ])
      const three = Effect.all([
        KeyValueStore.KeyValueStore,
        PersistedQueue.PersistedQueueStore,
        RateLimiter.RateLimiterStore
      ])
      assert.deepStrictEqual((yield* three).map(namesOf), (yield* inMemory(three)).map(namesOf))
    }).pipe(Effect.provide([TestStores.singleNode, RunningClock.layer])))

  it("were tested with the installed version of Effect", () => {
    const read = (path: string) => readFileSync(new URL(path, import.meta.url), "utf8")
    const { version } = JSON.parse(read("../node_modules/effect/package.json"))
    const [, tested = ""] = read("../README.md").split("were tested with")
    assert.include(tested, version)
  })
})
