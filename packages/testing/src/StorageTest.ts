/**
 * A test suite for implementations of `Storage`, with a case for each promise of the contract.
 *
 * The suite starts nodes on new disks, kills them, and starts them again. It compares what it finds with `Recovery` and
 * checks every payload. It cannot cut the power. Your own tests must show that an acknowledged write survives that.
 *
 * ```ts
 * StorageTest.suite("MyStorage", Effect.map(temporaryDirectory, (directory) => MyStorage.layer({ directory })))
 * ```
 *
 * @since 0.1.0
 */
import { describe } from "@effect/vitest"
import { alarmCases } from "./internal/suites/storage/alarms.ts"
import * as Damage from "./internal/suites/storage/corruption.ts"
import { deathCases } from "./internal/suites/storage/crashes.ts"
import { currentCases, meanwhileCases, readingCases } from "./internal/suites/storage/currentSnapshot.ts"
import type * as Life from "./internal/suites/storage/fixtures.ts"
import { chunkCases, endingCases, installCases, refusalCases } from "./internal/suites/storage/installSnapshot.ts"
import { boundaryCases, growthCases, identityCases, truncationCases } from "./internal/suites/storage/log.ts"
import { foundCases, lostCases } from "./internal/suites/storage/memberships.ts"
import { openCases } from "./internal/suites/storage/open.ts"
import { boundsCases, payloadCases } from "./internal/suites/storage/reads.ts"
import { growingCases, interruptedCases, stagingCases, takingCases } from "./internal/suites/storage/takeSnapshot.ts"
import { hardStateCases, orderCases } from "./internal/suites/storage/writes.ts"

/**
 * Makes a new, empty disk and returns a layer that opens it. The suite builds the layer many times, sometimes twice at
 * the same time. The disk may be deleted when the scope closes.
 *
 * @category models
 * @since 0.1.0
 */
export type MakeDisk<E> = Life.MakeDisk<E>

/**
 * Declares the test cases under `name`.
 *
 * @category testing
 * @since 0.1.0
 */
export const suite = <E>(name: string, makeDisk: MakeDisk<E>): void => {
  describe(`${name} as Storage`, () => {
    openCases(makeDisk)
    alarmCases(makeDisk)
    hardStateCases(makeDisk)
    orderCases(makeDisk)
    growthCases(makeDisk)
    truncationCases(makeDisk)
    boundaryCases(makeDisk)
    identityCases(makeDisk)
    foundCases(makeDisk)
    lostCases(makeDisk)
    boundsCases(makeDisk)
    payloadCases(makeDisk)
    takingCases(makeDisk)
    stagingCases(makeDisk)
    interruptedCases(makeDisk)
    growingCases(makeDisk)
    currentCases(makeDisk)
    meanwhileCases(makeDisk)
    readingCases(makeDisk)
    chunkCases(makeDisk)
    endingCases(makeDisk)
    refusalCases(makeDisk)
    installCases(makeDisk)
    deathCases(makeDisk)
  })
}

/**
 * Makes a new, empty disk. Returns the layer that opens it, as for `suite`, and a function that damages the record of
 * an entry while no layer has the disk open.
 *
 * @category models
 * @since 0.1.0
 */
export type MakeDamageableDisk<E> = Damage.MakeDamageableDisk<E>

/**
 * Declares the test cases for a storage that reports damage as `damaged`. A storage that refuses a damaged disk with
 * `Corrupt` keeps the contract too and does not need them.
 *
 * @category testing
 * @since 0.1.0
 */
export const damageSuite = <E>(name: string, makeDisk: MakeDamageableDisk<E>): void => {
  Damage.damageCases(name, makeDisk)
}
