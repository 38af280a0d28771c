package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.CommandResult;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Checks that with {@code MOSEY_FORMAT=json} every command prints one value that matches its
 * published schema. The tests share one cluster, which the last one discards.
 */
@Order(1) // Starts first because this is one of the slowest classes.
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class JsonIT {
  private static Installation mosey;
  private static Schemas schemas;
  private final Set<String> coveredCommands = new TreeSet<>();
  private final List<String> problems = new ArrayList<>();

  @BeforeAll
  static void start() {
    mosey = new Installation();
    mosey.run("mosixd", "start", "--local", "2", "--slots", "8").ok();
    mosey.environment().put("MOSEY_FORMAT", "json");
    schemas = new Schemas(mosey.binDirectory().resolveSibling("share/schema"));
  }

  @AfterAll
  static void stop() {
    mosey.environment().remove("MOSEY_FORMAT");
    mosey.close();
  }

  /** Runs a command that must succeed, and validates the output against the command's schemas. */
  private JsonNode check(String line, String... extraArguments) {
    return check(true, line, extraArguments);
  }

  /**
   * Runs a command that must fail. The output may match the error schema or one of the command's
   * schemas.
   */
  private void checkFailure(String line) {
    check(false, line);
  }

  /**
   * Checks that a command that runs a program passes the program's output and exit status through
   * unchanged.
   */
  private void checkPassThrough(String line, int status, String out) throws IOException {
    List<String> arguments = Arrays.asList(line.split(" "));
    CommandResult result = mosey.run(arguments.toArray(String[]::new));
    assertThat(schemaFiles(arguments)).as(line).isEmpty();
    if (result.status() != status || !result.out().equals(out)) {
      problems.add(line + " exited with " + result.status() + " and printed " + result.out());
    }
  }

  private JsonNode check(boolean expectsSuccess, String line, String... extraArguments) {
    List<String> arguments = new ArrayList<>(Arrays.asList(line.split(" ")));
    arguments.addAll(Arrays.asList(extraArguments));
    CommandResult result = mosey.run(arguments.toArray(String[]::new));
    try {
      JsonNode value = Json.MAPPER.readTree(result.out());
      List<String> files = new ArrayList<>(schemaFiles(arguments));
      if (!expectsSuccess) {
        files.add("error.json");
      }
      if (expectsSuccess != (result.status() == 0)) {
        problems.add(line + " exited with " + result.status());
      }
      boolean matchesSchema = false;
      List<String> mismatches = new ArrayList<>();
      for (String file : files) {
        List<String> violations = schemas.validate(file, value);
        matchesSchema |= violations.isEmpty();
        violations.forEach(violation -> mismatches.add(file + ": " + violation));
      }
      if (!matchesSchema) {
        problems.add(line + " printed " + result.out() + mismatches);
      }
      return value;
    } catch (IOException e) {
      problems.add(line + " printed no JSON: " + result.out() + result.err());
      return Json.MAPPER.createObjectNode();
    }
  }

  private List<String> schemaFiles(List<String> arguments) throws IOException {
    String command = arguments.getFirst();
    if (arguments.size() > 1 && schemas.index().containsKey(command + " " + arguments.get(1))) {
      command += " " + arguments.get(1);
    }
    coveredCommands.add(command);
    return schemas.index().get(command);
  }

  @AfterEach
  void reportProblems() {
    List<String> found = List.copyOf(problems);
    problems.clear();
    assertThat(found).isEmpty();
  }

  @Test
  @Order(1)
  void jobCommandsMatchSchemas() throws IOException {
    check("mosq submit -J patient --hold -m 200M --on alpha -- sleep 600");
    check("mosq submit -a 1-3 -- sh -c", "exit $((MOSEY_TASK / 3))");
    checkFailure("mosq wait alpha.2");
    checkFailure("mosq wait alpha.2.1 alpha.2");
    check("mosq submit --move restart --on alpha,beta -- sleep 600");
    mosey.await("the job to run", () -> mosey.state("alpha.3"), "running"::equals);
    check("mosq submit --dry-run -- true");
    for (String command :
        "list listall queue jobs ps locallist locallistall history share why".split(" ")) {
      check("mosq " + command);
    }
    check("mosq");
    check("mosq status");
    check("mosq status alpha.1");
    check("mosq list --elements alpha.2");
    check("mosq show alpha.1");
    check("mosq show alpha.1-3");
    check("mosq history --sum user,month");
    check("mosq logs alpha.2.1");
    check("mosq log alpha.2.1");
    check("mosq info alpha.1");
    check("mosq why alpha.1");
    check("mosq update alpha.1 -t 1h");
    check("mosq why alpha.3 beta");
    for (String command :
        "priority_8 top bottom cngpri_7 advance retard release hold run retry".split(" ")) {
      check("mosq " + command.replace('_', ' ') + " alpha.1");
    }
    check("mosq signal CONT alpha.3");
    checkFailure("mosq hold alpha.1 alpha.999");
    checkFailure("mosq show alpha.999");
    for (String command : List.of("mosrun", "mosenv", "mosqueue", "native")) {
      checkPassThrough(command + " echo {}", 0, "{}\n");
      checkPassThrough(command + " sh -c exit${IFS}7", 7, "");
    }
    checkFailure("mosrun --on nowhere true");
    checkFailure("mosqueue --on nowhere true");
    checkFailure("native /nonexistent");
    checkPassThrough("mosq exec alpha.3 -- echo {}", 0, "{}\n");
    check("mosps");
    String host = mosey.json("mosq", "show", "alpha.3").path("host").asText();
    check("migrate alpha.3 " + (host.equals("alpha") ? "beta" : "alpha"));
    check("migrate alpha.3 " + host + " --no-wait");
    check("mosq show alpha.3");
    check("mosq why alpha.3");
    check("moskillall -CONT");
    checkFailure("mosq results alpha.1");
    check("mosq trash");
  }

  @Test
  @Order(2)
  void nodeCommandsMatchSchemas() {
    check("mosctl status");
    check("mosctl status alpha -o json");
    for (String command :
        "stay nostay lstay nolstay block noblock bring isolate rejoin expel drain undrain"
            .split(" ")) {
      check("mosctl " + command + " beta");
    }
    check("mosctl stay alpha beta");
    check("mosctl nostay alpha beta");
    check("mosctl setspeed 1.5 alpha");
    check("mosctl backup " + mosey.folder().resolve("backup") + " alpha");
    checkFailure("mosctl adopt /nonexistent alpha");
    checkFailure("mosctl forget beta");
    check("mosctl wake beta");
    check("mosctl getload alpha");
    check("mosctl getspeed alpha beta");
    check("mosctl whois");
    check("mosctl localstatus alpha");
    check("mosctl rstatus beta");
    check("bestnode");
    check("bestnode -p 2 -v");
    check("mosctl doctor");
    check("features");
    check("features alpha");
    check("mon");
    check("mon --web");
    check("tune");
    check("tune show");
    check("tune --set differential=0.4");
    checkFailure("tune --set differential=x");
    check("tune measure --from alpha beta");
    check("tune costs");
    check("tune_mosix");
    check("prep_tune");
    check("mosq cancel alpha.3");
    check("mosq cancel alpha.1 alpha.3");
  }

  @Test
  @Order(3)
  void simulatorCommandsMatchSchemas() {
    check("mosim run bag --tasks 20");
    check("mosim compare bag --tasks 20 --seeds 2");
    check("mosim curve bag --values 0,1 --tasks 20 --seeds 2");
    check("mosim paper opportunity-cost --scenarios 1");
    check("mosim protocol --seeds 2");
    check("mosim membership --seeds 2");
    checkFailure("mosim protocol --nodes 1");
  }

  @Test
  @Order(4)
  void serviceCommandsMatchSchemas() throws IOException {
    check("moskey show");
    check("moskey show --token");
    checkFailure("moskey token");
    check("mosctl audit");
    check("mosctl systems");
    checkFailure("moskey invite --seed 10.0.0.5:port");
    JsonNode invitation = check("moskey invite --seed 10.0.0.5:17355");
    check(
        "moskey join --no-start --key-dir " + mosey.folder().resolve("joined"),
        invitation.path("invitation").asText());
    // Stub out ssh, so that the test never contacts a real machine with this name.
    mosey
        .run("sh", "-c", "mkdir off; printf '#!/bin/sh\\nexit 255' >off/ssh; chmod +x off/ssh")
        .ok();
    mosey
        .environment()
        .merge("PATH", mosey.folder() + "/off:", (path, stubDirectory) -> stubDirectory + path);
    checkFailure("moskey add ann@pc1");
    checkFailure("moskey upgrade ann@pc1");
    checkFailure("moskey remove ann@pc1");
    check("moskey rotate");
    check("setcl");
    check("setcl bio --nodes bio1..bio38 --priority 45");
    checkFailure("setcl chem --go");
    check("mosctl cngpri bio 40");
    check("mosctl closegrid bio");
    check("mosctl opengrid");
    check("setcl bio -off");
    check("setpe");
    check("mosconf");
    check("mos_checkconf");
    checkFailure("mos_checkconf /nonexistent");
    checkFailure("mos_checkconf --nonsense");
    check("mosixd status");
    check("mosixd start");
    check("qmd start --name beta");
    check("remoted start --name beta");
    check("mosctl restart beta");
    mosey.await(
        "beta to be back",
        () -> mosey.json("mosctl", "status", "beta").at("/items/0/state").asText(),
        "up"::equals);
    check("mosixd restart beta");
    String url = mosey.json("mosctl", "status", "beta").at("/items/0/http").asText();
    check("mosq submit --hold --node " + url + " -- true");
    checkFailure("mosctl retire beta --deadline 0s");
    check("mosctl shutdown beta");
    check("mosixd stop alpha");
    check("mosixd discard --force");
    assertThat(coveredCommands).isEqualTo(new TreeSet<>(schemas.index().keySet()));
  }
}
