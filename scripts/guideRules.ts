/** Keeps the guide short. Facts beyond a page's budget go to JSDoc, `limits.md`, the changelog or a decision record. */
import type { Sources, Violation } from "./sources.ts"

/** The maximum words of each task page, as `wc -w` counts them: code and table borders included. */
const taskPages: Readonly<Record<string, number>> = {
  README: 300,
  "when-to-use": 600,
  services: 1200,
  "running-nodes": 900,
  "virtual-time": 600,
  "data-modeling": 1200,
  reads: 400,
  watching: 500,
  outbox: 600,
  locks: 700,
  cron: 500,
  clients: 900,
  "http-api": 600,
  stores: 1400,
  sql: 1500,
  "sql-jobs": 1300,
  orms: 600,
  testing: 1000,
  "upgrading-services": 1500,
  deploy: 700,
  operating: 700,
  security: 650,
  membership: 900,
  backups: 900,
  monitoring: 400,
  upgrades: 700,
  "sql-operations": 1500,
  troubleshooting: 1500,
  "disaster-recovery": 1500,
  "custom-state-machine": 650,
  parts: 1100,
  "custom-driver": 700,
  "raft-by-this-code": 1150,
  "record-and-replay": 250
}

const referencePages: Readonly<Record<string, number>> = {
  configuration: 4200,
  cli: 750,
  metrics: 800,
  errors: 1500,
  limits: 5600,
  faq: 1000,
  glossary: 900
}

/** The page whose versions are those of the reader's application, which have no numbers. */
const aboutApplications = "upgrading-services"

const deepHeading = /^#{4,} /gm
const unnumberedVersion = /\b(?:older|earlier|previous|newer)\s+(?:effect-raft\s+)?(?:version|release)s?\b/gi

const checkPage = (file: string, name: string, text: string): ReadonlyArray<Violation> => {
  const budget = taskPages[name] ?? referencePages[name]
  if (budget === undefined) return [{ file, line: 1, message: "the page needs a word budget in scripts/guideRules.ts" }]
  const words = text.match(/\S+/g)?.length ?? 0
  const found = words > budget ? [{ file, line: 1, message: `the page has ${words} words (maximum ${budget})` }] : []
  if (name in referencePages) return found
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
