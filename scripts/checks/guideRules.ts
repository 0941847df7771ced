/**
 * Keeps the guide's task pages short. When a page reaches its budget, move details to a reference page, which has none.
 * Never compress sentences to make room.
 */
import type { Sources, Violation } from "./sources.ts"

/** The maximum words of each task page, as `wc -w` counts them: code and table borders included. */
export const taskPages: Readonly<Record<string, number>> = {
  README: 450,
  "when-to-use": 700,
  services: 1600,
  "running-nodes": 950,
  "virtual-time": 800,
  "data-modeling": 2000,
  reads: 450,
  watching: 650,
  "background-work": 1050,
  outbox: 750,
  locks: 800,
  cron: 600,
  clients: 1050,
  "http-api": 750,
  stores: 1400,
  sql: 1550,
  "sql-jobs": 950,
  orms: 950,
  testing: 1450,
  bundlers: 950,
  "upgrading-services": 2550,
  deploy: 1000,
  operating: 1150,
  security: 750,
  membership: 1000,
  backups: 950,
  monitoring: 750,
  upgrades: 650,
  "sql-operations": 1750,
  troubleshooting: 1800,
  "disaster-recovery": 1700,
  "custom-state-machine": 800,
  parts: 1350,
  "custom-transport": 1500,
  "custom-storage": 1500,
  "custom-driver": 800,
  "raft-by-this-code": 1350,
  "record-and-replay": 300
}

const referencePages: ReadonlySet<string> = new Set([
  "configuration",
  "cli",
  "metrics",
  "errors",
  "limits",
  "faq",
  "glossary",
  "typed-state",
  "snapshots",
  "failover",
  "work-retries",
  "part-lifecycle",
  "sql-console",
  "sql-execution",
  "sql-foreign-keys",
  "orm-rules",
  "sql-files",
  "sql-divergence",
  "sql-transfer",
  "sql-statistics"
])

/** The page whose versions are those of the reader's application, which have no numbers. */
const aboutApplications = "upgrading-services"

const deepHeading = /^#{4,} /gm
const unnumberedVersion = /\b(?:older|earlier|previous|newer)\s+(?:effect-raft\s+)?(?:version|release)s?\b/gi

const wordsOf = (text: string): number => text.match(/\S+/g)?.length ?? 0

const checkPage = (file: string, name: string, text: string): ReadonlyArray<Violation> => {
  if (referencePages.has(name)) return []
  const budget = taskPages[name]
  if (budget === undefined) {
    return [{ file, line: 1, message: "list the page as a task or reference page in scripts/checks/guideRules.ts" }]
  }
  const words = wordsOf(text)
  const found = words > budget ? [{ file, line: 1, message: `the page has ${words} words (maximum ${budget})` }] : []
  const prose = text.replaceAll(/^ *```.*?^ *```$/gms, (code) => code.replaceAll(/[^\n]/g, ""))
  const find = (pattern: RegExp, message: string) =>
    [...prose.matchAll(pattern)].map(({ index }) => ({ file, line: prose.slice(0, index).split("\n").length, message }))
  return [
    ...found,
    ...find(deepHeading, "a task page has at most three heading levels"),
    ...(name === aboutApplications
      ? []
      : find(unnumberedVersion, "give the version's number, or move this to the changelog"))
  ]
}

export const guideViolations = (sources: Sources): ReadonlyArray<Violation> =>
  [...sources].flatMap(([file, text]) => {
    const [, name] = /^docs\/guide\/(.+)\.md$/.exec(file) ?? []
    return name === undefined ? [] : checkPage(file, name, text)
  })
