/** Tests that every export of a released version still exists with a compatible type. */
import { assert, describe, it } from "@effect/vitest"
import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { partnersSince, releasesSince, results, unpack } from "../released/Release.ts"
import { installCurrent } from "./CurrentPackages.ts"
import { shareIfUnchanged } from "./SharedDeclarations.ts"
import { compare } from "./Surface.ts"

/** New members of literal unions, which older applications must tolerate. */
const added = [
  // A new reason for rejecting a peer. Older applications display the accompanying message.
  "\"Origin\"",
  // New settings.
  "\"acceptReplay\"",
  "\"featureLevel\"",
  "\"maxElectionTimeout\"",
  "\"maxKeptBytes\"",
  "\"maxLogFormat\"",
  "\"proposalDelay\"",
  "\"quietHeartbeatInterval\"",
  "\"shutdownTimeout\"",
  "\"clientSecret\"",
  "\"maxClients\""
]

/** The newest feature level rises, and its literal type with it. */
const newestLevel = /FeatureLevel\.newest cannot be used as before\. Type '\d+' /

/**
 * These conditional types have new branches, for dates and for `keys`, which 0.8.0 rejected. Their other results are
 * unchanged, but TypeScript cannot prove that for a type parameter.
 */
const widerIndexes = [
  /Table(?:\.|: )Cursor cannot be read as before\. .*DateAs<.* is not assignable to type 'never'/,
  /Table(?:\.|: )schema cannot be used as before\. .* is not assignable to type 'ReturningKeys</
]

/** `work` has a new optional flag. Applications run this command, and do not construct its flags. */
const workFlag = /Running(?:\.|: )commands cannot be used as before\. Property 'showsRedacted' is missing/

/** This lists all commands for a running cluster, so it grows with new ones, such as `erase` in 0.12.0. */
const newCommand = /Running(?:\.|: )commands cannot be used as before\. Source has \d+ element/

/** Allowed differences from the releases before 0.7.0, each with its reason. */
const acceptedBefore070 = [
  // Only `Replicated.Service` creates these classes. Their functions have gained arguments, and may return more.
  /Replicated(?::|\.)? ?ServiceClass cannot be constructed as before\. Type 'Functions<D>'/,
  // Only the package creates the stores' services, which have gained commands. Applications just pass them to a node.
  /@effect-raft\/stores: [Ss]ervices cannot be (?:constructed|used) as before\. Type 'Client<.*is missing/,
  // These services have gained queries. Only their own layers construct their clients.
  /(?:Queues|Overview: layerClient) cannot be used as before\. Type 'Client<.*is missing/,
  /ReplicatedCron(?:\.|: )(?:ReplicatedCron|layer) cannot be used as before\. Property 'Names' is missing/,
  // Applications construct client options, and do not read them.
  /HttpClientOptions cannot be read as before/,
  // These list all settings, so they grow with new ones.
  /(?:ConfigError|TcpOptionsError|limits) cannot be used as before\. Target requires/,
  // New flags. Applications run these commands, and do not construct their flags.
  /Doctor(?:\.|: )command cannot be used as before\. Property 'listsSources' is missing/,
  /LastResort(?:\.|: )command cannot be used as before\. (?:Property 'execute' is missing|.*: dryRun, execute)/,
  /(?:Backup|Restore)(?:\.|: )command cannot be used as before\. Property '(?:snapshotUrl|restoreId)' is missing/,
  /Running(?:\.|: )commands cannot be used as before\. Property 'json' is missing/,
  // These services are part of `Command.Environment`, so every application that runs a command provides them.
  /command cannot be used as before\. Type '(?:Stdio|FileSystem)' is (?:not assignable to type 'never'|missing)/,
  // The commands have new errors. Applications pass these services on, and do not call them.
  /@effect-raft\/stores: (?:Services cannot be read|layerStores cannot be used) as before\. .*'IdTaken'/
]

/**
 * TypeScript relates two unresolved conditional types only if the types after `extends` are identical. In `List`, that
 * type contains `NodeLayer`, so even a compatible change to a type that it mentions would be reported. The file imports
 * nothing else, and `NodeLayer` is compared as an export of `Replicated`.
 */
const serviceList = "node_modules/effect-raft/dist/shared/ServiceList.d.ts"

const work = join(results, "compatible", "exports")

/** The path and contents of each declaration file of the packages in a folder. */
const declarationsIn = (folder: string): ReadonlyArray<readonly [file: string, text: string]> =>
  globSync("node_modules/{effect-raft,@effect-raft}/**/*.d.ts", { cwd: folder })
    .map((name) => join(folder, name))
    .map((file) => [file, readFileSync(file, "utf8")])

/** Installs a package named `sample` with these declarations. */
const sample = (folder: string, files: Readonly<Record<string, string>>): string => {
  const directory = join(work, folder)
  rmSync(directory, { recursive: true, force: true })
  const manifest = JSON.stringify({ name: "sample", exports: { "./*": "./dist/*.js", "./internal/*": null } })
  for (const [name, text] of Object.entries({ ...files, "../package.json": manifest })) {
    const file = join(directory, "node_modules/sample/dist", name)
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, text)
  }
  return directory
}

describe("exports", () => {
  // Each release has passed this test with the one before it.
  it.each(partnersSince("0.1.0"))("are compatible with %s", (release) => {
    const old = unpack(release)
    const current = join(work, release, "current")
    installCurrent(current)
    const known = declarationsIn(old).map(([, text]) => text).join("")
    const unknown = added.filter((value) => !known.includes(value))
    for (const [file, text] of declarationsIn(current)) {
      writeFileSync(
        file,
        unknown.reduce(
          (rest, value) => rest.replace(new RegExp(` \\| ${value}|, ${value}|${value} \\| `, "g"), ""),
          text
        )
      )
    }
    shareIfUnchanged(serviceList, old, current)
    const packages = globSync("{effect-raft,@effect-raft/*}", { cwd: join(old, "node_modules") })
    assert.isAtLeast(packages.length, 5)
    const problems = compare(packages, old, current, join(work, release, "packages"))
    const accepted = [
      newCommand,
      ...releasesSince("0.10.0").includes(release) ? [] : [newestLevel, workFlag],
      ...releasesSince("0.9.0").includes(release) ? [] : widerIndexes,
      ...releasesSince("0.7.0").includes(release) ? [] : acceptedBefore070
    ]
    assert.strictEqual(problems.filter((problem) => !accepted.some((each) => each.test(problem))).join("\n"), "")
  })

  it("are reported only if they were removed or changed incompatibly", () => {
    const old = sample("old", {
      "internal/Hidden.d.ts": "export declare const hidden: number",
      "Moved.d.ts": "export {}",
      "Shop.d.ts": `
        export interface Order<A> { readonly item: A }
        export interface Options { readonly name: string }
        export declare const buy: (options: Options) => Order<string>
        export declare const sell: (options: Options) => void
        export declare class Customer { pay(): void }`
    })
    const now = sample("now", {
      "Shop.d.ts": `
        export interface Order<A> { readonly item: A; readonly isGift?: boolean }
        export interface Options { readonly name: string; readonly price: number }
        export declare const buy: (options: { readonly name: string }) => Order<string>
        export declare const sell: (options: Options) => void`
    })
    const price = "Property 'price' is missing in type 'Shop.Options' but required in type 'Shop.Options'."
    assert.deepStrictEqual(compare(["sample"], old, now, join(work, "sample")), [
      "sample/Moved can no longer be imported",
      `sample/Shop: Options cannot be constructed as before. ${price}`,
      `sample/Shop: sell cannot be used as before. ${price}`,
      "sample/Shop no longer exports Customer"
    ])
  })

  it("that use a shared conditional type are still reported if they or that type change", () => {
    const files = {
      "Item.d.ts": "export declare class Item { next(): Item; name: string }",
      "List.d.ts": `
        import type { Item } from "./Item.js"
        export type List<A> = [A] extends [Item] ? ReadonlyArray<A> : never`,
      "Shop.d.ts": `
        import type { List } from "./List.js"
        export declare const buy: <A>(list: List<A>) => string`
    }
    const old = sample("shared-old", files)
    const changedBy = (file: keyof typeof files, from: string, to: string) => {
      const now = sample("shared-now", { ...files, [file]: files[file].replace(from, to) })
      shareIfUnchanged("node_modules/sample/dist/List.d.ts", old, now)
      return compare(["sample"], old, now, join(work, "shared")).map((problem) => problem.split(" cannot")[0])
    }
    assert.deepStrictEqual(changedBy("Item.d.ts", "name: string", "name: string; price?: number"), [])
    assert.include(changedBy("Item.d.ts", "string", "number"), "sample/Item: Item")
    assert.include(changedBy("List.d.ts", "ReadonlyArray", "Array"), "sample/Shop: buy")
    assert.include(changedBy("Shop.d.ts", "string", "number"), "sample/Shop: buy")
  })
})
