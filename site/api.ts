/**
 * Generates the API reference as Markdown in `docs/api`. Fails if a public export has no description. With `--check`,
 * it writes nothing.
 */
import { globSync } from "node:fs"
import { Application, OptionDefaults, type TypeDocOptions } from "typedoc"
import type { PluginOptions } from "typedoc-plugin-markdown"
import * as ApiOrder from "./apiOrder.ts"
import * as EffectConventions from "./effectConventions.ts"

const options: TypeDocOptions & PluginOptions = {
  name: "API reference",
  entryPoints: globSync([
    "../packages/*/src/[A-Z]*.ts",
    "../packages/{sql,stores}/src/index.ts",
    "../packages/raft/src/engine/index.ts"
  ]),
  tsconfig: "tsconfig.api.json",
  plugin: ["typedoc-plugin-markdown"],
  out: "../docs/api",
  router: "module",
  entryFileName: "index",
  readme: "none",
  // The workspace checks types with TypeScript 7, which has no API for TypeDoc.
  skipErrorChecking: true,
  excludeExternals: true,
  excludeInternal: true,
  disableSources: true,
  blockTags: [...OptionDefaults.blockTags, "@stability"],
  excludeTags: ["@since"],
  categoryOrder: ApiOrder.categoryOrder,
  sort: ["source-order"],
  useCodeBlocks: true,
  // TypeDoc and VitePress number equal headings differently, so each linked heading states its anchor. The prefix keeps
  // these anchors apart from the ones that VitePress derives for the other headings.
  useCustomAnchors: true,
  customAnchorsFormat: "curlyBrace",
  anchorPrefix: "api-",
  hideBreadcrumbs: true,
  hidePageHeader: true,
  sanitizeComments: true,
  parametersFormat: "table",
  interfacePropertiesFormat: "table",
  tableColumnSettings: { hideInherited: true, hideModifiers: true },
  validation: { notExported: false }
}

const application = await Application.bootstrapWithPlugins(options)
EffectConventions.install(application)
ApiOrder.install(application)
const project = await application.convert()
if (project === undefined) throw new Error("TypeDoc could not read the packages")
if (!process.argv.includes("--check")) await application.generateOutputs(project)

const undocumented = EffectConventions.undocumented(project)
for (const name of undocumented) console.error(`${name} has no description`)
if (undocumented.length > 0) process.exitCode = 1
