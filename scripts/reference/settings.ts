/** The tables of settings. A row has the first paragraph of an option's JSDoc, and its `Default:` sentence. */
import { Array as Arr, Record } from "effect"
import { readFileSync } from "node:fs"
import { parseSync, Visitor } from "vite"
import type { Row, Tables } from "./tables.ts"

const defaultSentence = / ?\bDefault(?: in `\w+`)?: (.*?)\.(?= |$)/

const rowOf = (name: string, jsdoc: string): Row => {
  const paragraphs = jsdoc.replaceAll(/^ *\* ?/gm, "").split("\n\n").map((text) => text.replaceAll(/\s+/g, " ").trim())
  const [summary = ""] = paragraphs
  const [, value = ""] = defaultSentence.exec(paragraphs.join(" ")) ?? []
  return [`\`${name}\``, value, summary.replace(defaultSentence, "").replaceAll(/ \(§[\d.]+\)/g, "")]
}

/** The rows for an interface's own properties, except the deprecated ones. */
export const rowsOf = (source: string, type: string, prefix = ""): ReadonlyArray<Row> => {
  const { comments, program } = parseSync("options.ts", source)
  const rows: Array<Row> = []
  new Visitor({
    TSInterfaceDeclaration: ({ body, id }) => {
      for (const member of id.name === type ? body.body : []) {
        if (member.type !== "TSPropertySignature" || member.key.type !== "Identifier") continue
        const jsdoc = comments.findLast(({ end }) => end <= member.start)
        if (jsdoc === undefined || source.slice(jsdoc.end, member.start).trim() !== "") {
          throw new Error(`${type}.${member.key.name} has no JSDoc`)
        }
        if (!jsdoc.value.includes("@deprecated")) rows.push(rowOf(prefix + member.key.name, jsdoc.value))
      }
    }
  }).visit(program)
  if (rows.length === 0) throw new Error(`found no options in the interface ${type}`)
  return rows
}

const read = (module: string, type = "Options", prefix = "") =>
  rowsOf(readFileSync(new URL(`../../packages/${module}.ts`, import.meta.url), "utf8"), type, prefix)

const sectionOf = ([name = ""]: Row): string => {
  if (/Timeout|Interval|Delay|Stall|Drift/.test(name)) return "timeouts"
  if (/Request|Command|Outstanding|Applying/.test(name)) return "requests"
  if (/snapshot|Kept|Chunks/.test(name)) return "snapshots"
  return /Replay|Level|Format/.test(name) ? "upgrades" : "replication"
}

export const settingTables = (): Tables => {
  const setByNode = ["`countsReadRequests`", "`dropsFirstEntry`"]
  const engine = read("raft/src/engine/data/Settings", "Settings").filter(([name]) =>
    !setByNode.some((each) => each === name)
  )
  const config = [...engine, ...read("raft/src/RaftConfig")]
  const node = [
    ...read("node/src/internal/settings"),
    ...read("node/src/internal/settings", "Layers"),
    ...read("node/src/RaftNode", "StartOptions")
  ]
  const clients = "raft/src/internal/hosting/clientLayers"
  const sqlInternals = [
    "client/connection/sqlClient",
    "member/transactions/reservations",
    "member/observability/monitor",
    "member/replica/retention"
  ]
  const tables: Readonly<Record<string, ReadonlyArray<Row>>> = {
    ...Arr.groupBy(config, sectionOf),
    node: [...node, ...read("raft/src/Raft").filter(([name]) => !node.some(([own]) => own === name))],
    files: read("storage/src/FileStorage"),
    sqlite: read("storage/src/SqliteStorage"),
    tcp: [
      ...read("transport/src/TcpOptions", "TcpOptions"),
      ...read("transport/src/TcpOptions", "Tls", "tls."),
      ...read("transport/src/internal/tls/credentials", "Options", "tls.")
    ],
    clients: ["ClientOptions", "HttpClientOptions", "RequestOptions"].flatMap((type) => read(clients, type)),
    operator: read("raft/src/Operator"),
    routes: [
      ...read("transport/src/ClientRoute", "Options", "ClientRoute: "),
      ...read("transport/src/WatchRoute", "Options", "WatchRoute: "),
      ...read("sql/src/internal/member/remote/route", "Options", "Sql.route: ")
    ],
    locks: read("raft/src/Locks"),
    stores: read("stores/src/internal/options"),
    sql: [
      ...read("sql/src/index", "ServiceOptions"),
      ...sqlInternals.flatMap((name) => read(`sql/src/internal/${name}`))
    ]
  }
  return Record.map(tables, (rows) => [["option", "default", "meaning"], ...rows] as const)
}
