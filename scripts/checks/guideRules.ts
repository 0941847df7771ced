/** Keeps the guide short. Facts beyond a page's budget go to JSDoc, `limits.md`, the changelog or a decision record. */
import type { Sources, Violation } from "./sources.ts"

/** The maximum words of each task page, as `wc -w` counts them: code and table borders included. */
const taskPages: Readonly<Record<string, number>> = {
  README: 300,
  "when-to-use": 550,
  services: 1350,
  "running-nodes": 750,
  "virtual-time": 650,
  "data-modeling": 1200,
  reads: 375,
  watching: 550,
  "background-work": 900,
  outbox: 650,
  locks: 650,
  cron: 500,
  clients: 875,
  "http-api": 650,
  stores: 1100,
  sql: 1275,
  "sql-jobs": 925,
  orms: 775,
  testing: 1200,
  bundlers: 900,
  "upgrading-services": 2000,
  deploy: 700,
  operating: 950,
  security: 625,
  membership: 820,
  backups: 800,
  monitoring: 625,
  upgrades: 550,
  "sql-operations": 1400,
  troubleshooting: 1425,
  "disaster-recovery": 1375,
  "custom-state-machine": 625,
  parts: 1075,
  "custom-driver": 675,
  "raft-by-this-code": 1125,
  "record-and-replay": 225
}

const referencePages: Readonly<Record<string, number>> = {
  configuration: 4400,
  cli: 700,
  metrics: 875,
  errors: 1425,
  limits: 6200,
  faq: 975,
  glossary: 875
}

/** The page whose versions are those of the reader's application, which have no numbers. */
const aboutApplications = "upgrading-services"

const deepHeading = /^#{4,} /gm
const unnumberedVersion = /\b(?:older|earlier|previous|newer)\s+(?:effect-raft\s+)?(?:version|release)s?\b/gi

const wordsOf = (text: string): number => text.match(/\S+/g)?.length ?? 0

const checkPage = (file: string, name: string, text: string): ReadonlyArray<Violation> => {
  const budget = taskPages[name] ?? referencePages[name]
  if (budget === undefined) {
    return [{ file, line: 1, message: "the page needs a word budget in scripts/checks/guideRules.ts" }]
  }
  const words = wordsOf(text)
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
