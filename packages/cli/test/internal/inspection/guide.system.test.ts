/** Compares the output of `services`, `state` and `export` with the transcripts in the guide. */
import { assert, expect, it } from "@effect/vitest"
import { ConfigProvider, Effect } from "effect"
import { readFileSync } from "node:fs"
import { join, sep } from "node:path"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import { runOver } from "../../SqlNodes.ts"
import * as WorkCluster from "../work/WorkCluster.ts"
import * as Shop from "./Shop.ts"

const page = readFileSync(new URL("../../../../../docs/guide/inspecting.md", import.meta.url), "utf8")

/** The log index depends on the elections, and the size of an export depends on the digits of that index. */
const stable = (text: string): string => text.trimEnd().replaceAll(/(?<=entry |"asOf":)\d+|\d+ bytes/g, "…")

const environment = ConfigProvider.layer(ConfigProvider.fromEnvRecord({ RAFT_MEMBERS: "n1=n1:1" }))

it.live("the guide shows what the commands print", () =>
  WorkCluster.runLive(Effect.gen(function*() {
    const [{ transport }, directory] = [yield* Shop.make(["ada", "grace", "ada"]), yield* temporaryDirectory]
    const transcripts = [...page.matchAll(/^\$ (cat .*|effect-raft (?:services|state|export).*)\n((?:[^$`].*\n)*)/gm)]
    assert.isAtLeast(transcripts.length, 6)
    for (const [, line = "", expected = ""] of transcripts) {
      const [program, ...args] = line.split(" ").map((word) => word.endsWith(".jsonl") ? join(directory, word) : word)
      const { err, out } = program === "cat"
        ? { err: "", out: readFileSync(args.join(), "utf8") }
        : yield* Effect.provide(runOver(transport, ...args), environment)
      expect.soft(stable(out.replace(directory + sep, "")), `${line}\n${err}`).toBe(stable(expected))
    }
  })))
