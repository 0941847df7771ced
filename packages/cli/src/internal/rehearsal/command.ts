/** The `effect-raft rehearse` subcommand: runs the deployed and the new services on real data. */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { realpathSync } from "node:fs"
import * as Paths from "../flags/paths.ts"
import { toggle } from "../flags/toggle.ts"
import * as CopyRelease from "../release/copyRelease.ts"
import { escaped } from "../terminal/escape.ts"
import { Failure } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"
import * as Application from "./application.ts"
import { cannotRun, messageOf } from "./cannotRun.ts"
import * as ExportedServices from "./exportedServices.ts"
import * as Modules from "./modules.ts"
import * as ReportText from "./reportText.ts"
import * as SourceHooks from "./sourceHooks.ts"

const parameters = {
  tag: Argument.String("tag").pipe(Argument.withDescription("Git tag or commit of the deployed version")),
  modules: Paths.argument("module").pipe(
    Argument.withDescription("Source files that export the services, in the order of the node's list"),
    Argument.atLeast(1)
  ),
  directory: Paths.flag("directory").pipe(
    Flag.withDescription("Data directory of a node, which may be running"),
    Flag.optional
  ),
  backup: Paths.flag("backup").pipe(
    Flag.withDescription("Backup file to use instead. It has no commands to compare"),
    Flag.optional
  ),
  deployed: Paths.flag("deployed").pipe(
    Flag.withDescription("Module of the deployed version, if its services were elsewhere. Repeat it for each module"),
    Flag.atLeast(0)
  ),
  beforeFinalize: Flag.withHidden(toggle("before-finalize", "Removed")),
  json: Output.flag
}

type Input = Command.Command.Config.Infer<typeof parameters>

const sourceOf = ({ backup, directory }: Input): Effect.Effect<Application.Source, Failure> => {
  if (Option.isSome(directory) && Option.isNone(backup)) return Effect.succeed({ directory: directory.value })
  if (Option.isSome(backup) && Option.isNone(directory)) return Effect.succeed({ backup: backup.value })
  return Effect.fail(cannotRun("pass either --directory or --backup"))
}

const rehearse = Effect.fnUntraced(
  function*(input: Input, setStatus: (status: string) => void) {
    if (input.beforeFinalize) {
      return yield* cannotRun(
        "--before-finalize has been removed. If the cluster is below feature level 5, rehearse and finalize on 0.13.0"
      )
    }
    const source = yield* sourceOf(input)
    const modules = yield* Effect.forEach(input.modules, Modules.current)
    const main = yield* Effect.orDie(Effect.fromNullishOr(modules[0]))
    const release = yield* CopyRelease.make(input.tag, realpathSync(process.cwd()))
    const deployed = input.deployed.length === 0
      ? yield* Modules.predecessors(release, modules)
      : yield* Effect.forEach(input.deployed, (path) => Modules.deployed(release, path))

    const run = yield* Application.loadRehearsal(main)
    yield* SourceHooks.register(release, main.file)
    yield* Application.contain
    const after = yield* ExportedServices.load(modules)
    const before = yield* ExportedServices.load(deployed)
    const versions = `Deployed: ${escaped(before.origin)}\nNew:      ${escaped(after.origin)}`
    const report = yield* Effect.mapError(
      run(before.layers, after.layers, { ...source, onProgress: (each) => setStatus(ReportText.progress(each)) }),
      (reason) => cannotRun(`${reason}\n${versions}`)
    )
    const built = release.built.map((name) => `Edits of the package ${name}: both versions used its current build.`)
    return { versions, report: { ...report, unchecked: [...built, ...report.unchecked] } }
  },
  Effect.scoped,
  Effect.catchDefect((defect) => Effect.fail(cannotRun(messageOf(defect))))
)

export const command = Command.make(
  "rehearse",
  parameters,
  Effect.fnUntraced(function*(input) {
    let status = "Loading the services"
    const { report, versions } = yield* Progress.during(
      rehearse(input, (next) => void (status = next)),
      Effect.sync(() => status)
    )
    yield* Output.print(input.json, `${versions}\n\n${ReportText.report(report)}`, report)
    if (report.problems.length > 0) return yield* new Failure({ code: 1 })
  })
).pipe(
  Command.withShortDescription("Try a deploy on a node's data or a backup"),
  Command.withDescription(
    "Runs the services of the deployed version and of the working tree on real data, which it only reads. Reports "
      + "undeclared edits, failed migrations and invalid rows. "
      + "Exits with 1 on a problem, and with 2 if it could not run."
  ),
  Command.withExamples([
    {
      command: "effect-raft rehearse v12 src/Shop.ts --directory data",
      description: "Compare with v12 on a node's data"
    },
    {
      command: "effect-raft rehearse v12 src/Shop.ts src/Mail.ts --backup monday.backup",
      description: "Try the migrations of two services on a backup"
    }
  ])
)
