/** The commands include one that sets a timer, so that the suite also tests `wake`. */
import * as PartTest from "@effect-raft/testing/PartTest"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { openStore } from "../src/Store.ts"

PartTest.suite("Store", {
  fileSystem: NodeFileSystem.layer,
  machine: openStore,
  commands: [
    { key: "cart", text: "tea," },
    { key: "session", text: "ada", ttl: 60_000 },
    { key: "cart" },
    { key: "cart", text: "milk," }
  ].map((command) => Buffer.from(JSON.stringify(command))),
  queries: ["cart", "session"],
  killsAtEachStatement: true
})
