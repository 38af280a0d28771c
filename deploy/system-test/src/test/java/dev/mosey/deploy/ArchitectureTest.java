package dev.mosey.deploy;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noMethods;
import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaMethod;
import com.tngtech.archunit.core.domain.JavaModifier;
import com.tngtech.archunit.core.domain.PackageMatchers;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.library.cycle_detection.CycleDetector;
import com.tngtech.archunit.library.cycle_detection.Edge;
import dev.mosey.deploy.SourceDependencies.Use;
import dev.mosey.linux.ThreadCredentials;
import dev.mosey.node.route.Route;
import dev.mosey.node.store.disk.AtomicFile;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Enforces the dependency rules of docs/developers/architecture.md on classes and sources. */
class ArchitectureTest {
  private static final JavaClasses CLASSES =
      new ClassFileImporter()
          .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
          .importPackages("dev.mosey");

  /** The dependencies between the project's packages, including those on inlined constants. */
  private static final List<Use> USES = findUses();

  private static final String JDK = "java..";
  private static final String LINUX = "dev.mosey.linux..";
  private static final String PROTOCOL = "dev.mosey.protocol..";
  private static final String PROGRAM = "dev.mosey.program..";
  private static final String POLICY = "dev.mosey.policy..";
  private static final String NODE = "dev.mosey.node..";
  private static final String SIMULATOR = "dev.mosey.sim..";
  private static final String TOOLS = "dev.mosey.tools..";
  private static final String PEKKO = "org.apache.pekko..";
  private static final String JSPECIFY = "org.jspecify..";

  /** The packages of the daemon, from the bottom up. Each may use only those before it. */
  private static final List<String> NODE_LAYERS =
      List.of(
          "kernel",
          "config",
          "metrics",
          "user",
          "store",
          "keeper",
          "cluster",
          "login",
          "stream",
          "home",
          "files",
          "software",
          "host",
          "load",
          "power",
          "schedule",
          "route",
          "query",
          "snapshot",
          "handover",
          "admission",
          "gateway",
          "boot");

  /** Calls that wait for a disk, a database, a process or another thread. */
  private static final Pattern BLOCKING_CALL =
      Pattern.compile(
          "(java\\.nio\\.file\\.(Files|FileStore)|java\\.nio\\.channels\\.FileChannel"
              + "|java\\.io\\.(File\\w*|RandomAccessFile)|org\\.rocksdb|java\\.sql)\\..*"
              + "|java\\.(util\\.concurrent|lang\\.Thread|lang\\.Process)"
              + ".*(Future\\.get|join|await\\w*|sleep|waitFor)\\(.*");

  /** The methods in which an actor may make such calls. */
  private static final Pattern MAY_BLOCK =
      Pattern.compile(
          String.join(
              "|",
              // These run when the daemon starts or stops.
              "(NodeGuardian|ProcessHost|HomeActor)\\.(<init>|initialize|release)",
              "(Scheduler|LoadMonitor|Membership)\\.(<init>|initialize|release)",
              "OutputReceiver.start|NativeKeeper.resumeAfterAdoption|CriuCheckpointer.onAdopted",
              // These use only /proc and /sys.
              "(LinuxMachine|RunQueue|OomKillDetector|SignalHandling|JobProcesses)\\..*",
              "(WorkloadCgroups|Pipes)\\..*|SlurmVariables.hostname",
              // These return a result that was cached at startup or while the task was prepared.
              "LiveProbe.of|SystemUsers.account"));

  @Test
  void actorsNeverWaitForDisk() {
    List<JavaMethod> handlers =
        CLASSES.stream()
            .flatMap(type -> type.getMethods().stream())
            .filter(method ->
                method
                    .getRawReturnType()
                    .getName()
                    .matches("org\\.apache\\.pekko\\..*(Behavior|Handler)"))
            .toList();
    assertThat(handlers)
        .map(CallGraph::nameOf)
        .contains(
            "ProcessHost.running", "HomeActor.receive", "Scheduler.handle", "LoadMonitor.handle");

    assertThat(
            CallGraph.findChains(
                handlers,
                method -> MAY_BLOCK.matcher(CallGraph.nameOf(method)).matches(),
                call -> BLOCKING_CALL.matcher(call.getTarget().getFullName()).matches()))
        .isEmpty();
  }

  /** {@link CallGraph} cannot follow a stored callback, which could hide a sync in an actor. */
  @Test
  void stateFilesAreNotWrittenThroughCallbacks() {
    assertThat(CLASSES.get(AtomicFile.class).getMethodReferencesToSelf())
        .noneMatch(reference -> reference.getName().startsWith("write"));
  }

  /** The released {@code JobSpec.mayRunOn} covers only three of the checks. */
  @Test
  void nodesAreChosenThroughEligibility() {
    assertThat(CLASSES.get(JobSpec.class).getMethod("mayRunOn", NodeName.class).getAccessesToSelf())
        .extracting(access -> access.getOriginOwner().getSimpleName())
        .containsOnly("DirectoryRules");
  }

  @Test
  void packagesHaveNoCycles() {
    Map<List<String>, String> examples = new HashMap<>();
    USES.forEach(use -> examples.put(List.of(use.origin(), use.target()), use.description()));
    Set<String> packages = examples.keySet().stream().flatMap(List::stream).collect(toSet());
    List<Edge<String>> edges =
        examples.keySet().stream().map(pair -> Edge.create(pair.get(0), pair.get(1))).toList();

    assertThat(CycleDetector.detectCycles(packages, edges))
        .map(cycle ->
            cycle.getEdges().stream()
                .map(edge -> examples.get(List.of(edge.getOrigin(), edge.getTarget())))
                .toList())
        .isEmpty();
  }

  @Test
  void nodePackagesUseOnlyLowerLayers() {
    assertThat(CLASSES.getPackage("dev.mosey.node").getSubpackages())
        .extracting(layer -> layer.getRelativeName())
        .containsExactlyInAnyOrderElementsOf(NODE_LAYERS);
    List<String> layers =
        NODE_LAYERS.stream().map(name -> "dev.mosey.node." + name + "..").toList();
    for (int i = 1; i < layers.size(); i++) {
      forbid(layers.get(i - 1), layers.subList(i, layers.size()).toArray(String[]::new));
    }
  }

  @Test
  void protocolUsesOnlyJdkAndJackson() {
    classes()
        .that()
        .resideInAnyPackage(PROTOCOL, PROGRAM)
        .should()
        .onlyDependOnClassesThat()
        .resideInAnyPackage(JDK, PROTOCOL, PROGRAM, JSPECIFY, "com.fasterxml.jackson..")
        .check(CLASSES);
  }

  @Test
  void linuxPackageUsesOnlyJdk() {
    classes()
        .that()
        .resideInAPackage(LINUX)
        .should()
        .onlyDependOnClassesThat()
        .resideInAnyPackage(JDK, LINUX, JSPECIFY)
        .check(CLASSES);
  }

  @Test
  void onlyLinuxPackageBindsNativeCode() {
    noClasses()
        .that()
        .resideOutsideOfPackage(LINUX)
        .should()
        .dependOnClassesThat()
        .resideInAPackage("java.lang.foreign..")
        .check(CLASSES);
    noMethods().should().haveModifier(JavaModifier.NATIVE).check(CLASSES);
  }

  @Test
  void fileSystemTypesComeFromMountTable() {
    noClasses()
        .should()
        .accessTargetWhere(jdkMember("FileStore.type"))
        .because("it reports the lowest of stacked mounts")
        .check(CLASSES);
  }

  /** The exceptions start the keeper, and further daemons. */
  @Test
  void daemonStartsHelpersThroughOneLauncher() {
    assertThat(CLASSES.that(resideInAPackage(NODE)))
        .filteredOn(type ->
            type.getConstructorCallsFromSelf().stream()
                .anyMatch(call -> call.getTargetOwner().isEquivalentTo(ProcessBuilder.class)))
        .extracting(type -> type.getSimpleName())
        .containsExactlyInAnyOrder("Launcher", "NativeKeeper", "StandbyHomes");
  }

  /** The layers below it may only answer other nodes. */
  @Test
  void onlyGatewayServesClients() {
    assertThat(CLASSES.get(Route.class).getMethods())
        .filteredOn(method -> method.getName().matches("get|post|put|delete"))
        .flatExtracting(JavaMethod::getCallsOfSelf)
        .extracting(call -> call.getOriginOwner().getName())
        .isNotEmpty()
        .allMatch(caller -> caller.matches("dev.mosey.node.(gateway|route)[.].*"));
  }

  @Test
  void onlyUserPackageSwitchesCredentials() {
    classes()
        .that()
        .belongToAnyOf(ThreadCredentials.class)
        .should()
        .onlyBeAccessed()
        .byAnyPackage(LINUX, "dev.mosey.node.user")
        .check(CLASSES);
  }

  @Test
  void policyUsesOnlyJdkAndProtocol() {
    classes()
        .that()
        .resideInAPackage(POLICY)
        .should()
        .onlyDependOnClassesThat()
        .resideInAnyPackage(
            JDK, POLICY, PROTOCOL, PROGRAM, JSPECIFY, "com.fasterxml.jackson.annotation")
        .check(CLASSES);
  }

  @Test
  void nodeSimulatorAndToolsAreIndependent() {
    forbid(NODE, SIMULATOR, TOOLS);
    forbid(SIMULATOR, LINUX, NODE, TOOLS, PEKKO);
    forbid(TOOLS, NODE, SIMULATOR, POLICY, PEKKO, "org.rocksdb..");
  }

  @Test
  void policyAndSimulatorAreDeterministic() {
    noClasses()
        .that()
        .resideInAnyPackage(POLICY, SIMULATOR)
        .should()
        .accessTargetWhere(
            jdkMember(
                "System.(exit|currentTimeMillis|nanoTime)",
                "time.\\w+.now",
                "Clock.system\\w*",
                "InstantSource.system",
                "Math.random",
                "ThreadLocalRandom.current",
                "UUID.randomUUID",
                "\\w*Random.<init>\\(\\)"))
        .because("the time and the seed must be arguments")
        .check(CLASSES);
  }

  @Test
  void policyHasNoSideEffects() {
    forbid(POLICY, "java.io..", "java.net..", "java.nio.file..", "java.nio.channels..");
    noClasses()
        .that()
        .resideInAPackage(POLICY)
        .should()
        .accessTargetWhere(jdkMember("System.(in|out|err|console|getenv|getProperty)"))
        .orShould()
        .dependOnClassesThat()
        .belongToAnyOf(Thread.class)
        .check(CLASSES);
  }

  private static void forbid(String source, String... targets) {
    noClasses()
        .that()
        .resideInAPackage(source)
        .should()
        .dependOnClassesThat()
        .resideInAnyPackage(targets)
        .check(CLASSES);
    PackageMatchers isSource = PackageMatchers.of(source);
    PackageMatchers isTarget = PackageMatchers.of(targets);
    assertThat(USES)
        .filteredOn(use -> isSource.test(use.origin()) && isTarget.test(use.target()))
        .isEmpty();
  }

  /** Class files add the types that are used without being named, such as those of results. */
  private static List<Use> findUses() {
    Path root = Path.of(System.getProperty("mosey.root"));
    List<Use> uses = new ArrayList<>();
    CLASSES.stream()
        .flatMap(type -> type.getDirectDependenciesFromSelf().stream())
        .map(dependency ->
            new Use(
                dependency.getOriginClass().getPackageName(),
                dependency.getTargetClass().getPackageName(),
                dependency.getDescription()))
        .filter(use -> use.target().startsWith("dev.mosey.") && !use.target().equals(use.origin()))
        .forEach(uses::add);
    List<Use> namedUses = SourceDependencies.find(SourceDependencies.listMainSources(root));
    assertThat(namedUses).map(Use::origin).contains("dev.mosey.node.boot", "dev.mosey.tools");
    uses.addAll(namedUses);
    return uses;
  }

  /** Matches calls, method references and field accesses by regular expressions for their names. */
  private static DescribedPredicate<JavaAccess<?>> jdkMember(String... names) {
    String alternatives = String.join("|", names);
    Pattern pattern = Pattern.compile("java\\.([a-z]+\\.)*(" + alternatives + ")(\\(.*)?");
    return describe(
        "the target is " + alternatives,
        access -> pattern.matcher(access.getTarget().getFullName()).matches());
  }
}
