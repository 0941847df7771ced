/**
 * Runs the documented programs on the installed tarballs. `install.release.test.ts` tries the other ways to install.
 */
import { describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Application from "../stacks/Application.ts"
import { runAccounts } from "./accounts.ts"
import { runAuctions } from "./auctions.ts"
import { runDrizzleKit } from "./drizzleKit.ts"
import * as Installation from "./Installation.ts"
import { newer, runReadmes, runReadmesOnOldestEffect } from "./readmes.ts"

describe("a project that has installed the tarballs", () => {
  it.live("has no missing or conflicting dependency", () =>
    Effect.flatMap(Installation.shared, (directory) => Application.run(directory, ["npm", "ls", "--all"])))

  it.live("runs the first program, and the examples of the stores", () =>
    Effect.flatMap(Installation.application, (directory) => runReadmes(directory, [newer])))

  it.live("runs the other README examples on the oldest supported version of Effect", () =>
    Effect.flatMap(Installation.withOldestEffect, runReadmesOnOldestEffect))

  it.live("runs the accounts example with the CLI", () => Effect.flatMap(Installation.application, runAccounts))

  it.live("runs the auctions example with the CLI", () => Effect.flatMap(Installation.application, runAuctions))

  it.live("applies the migrations of drizzle-kit", () => Effect.flatMap(Installation.application, runDrizzleKit))
})
