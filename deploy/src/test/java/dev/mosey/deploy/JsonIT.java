package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.Said;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;

/**
 * Checks that with {@code MOSEY_FORMAT=json} every command prints one value that matches its
 * published schema.
 */
@Order(1) // Starts first because this is one of the slowest classes.
class JsonIT {
  private static Installation mosey;
  private static Schemas schemas;
  private final Set<String> typed = new TreeSet<>();
  private final List<String> faults = new ArrayList<>();

  @BeforeAll
  static void start() {
    mosey = new Installation();
    mosey.run("mosixd", "start", "--local", "2", "--slots", "8").ok();
    mosey.environment().put("MOSEY_FORMAT", "json");
    schemas = new Schemas(mosey.programs().resolveSibling("share/schema"));
  }

  @AfterAll
  static void stop() {
    mosey.environment().remove("MOSEY_FORMAT");
    mosey.close();
  }

  /** Runs a command that must succeed, and validates the output against the command's schemas. */
  private JsonNode types(String line, String... more) {
    return types(true, line, more);
  }

  /**
   * Runs a command that must fail. The output may match the error schema or one of the command's
   * schemas.
   */
  private void fails(String line) {
    types(false, line);
  }

  /**
   * Checks that a command that runs a program passes the program's output and exit status through
   * unchanged.
   */
  private void passes(String line, int status, String out) throws IOException {
    List<String> words = Arrays.asList(line.split(" "));
    Said said = mosey.run(words.toArray(String[]::new));
    assertThat(files(words)).as(line).isEmpty();
    if (said.status() != status || !said.out().equals(out)) {
      faults.add(line + " exited with " + said.status() + " and printed " + said.out());
    }
  }

  private JsonNode types(boolean well, String line, String... more) {
    List<String> words = new ArrayList<>(Arrays.asList(line.split(" ")));
    words.addAll(Arrays.asList(more));
    Said said = mosey.run(words.toArray(String[]::new));
    try {
      JsonNode value = Json.MAPPER.readTree(said.out());
      List<String> files = new ArrayList<>(files(words));
      if (!well) {
        files.add("error.json");
      }
      if (well != (said.status() == 0)) {
        faults.add(line + " exited with " + said.status());
      }
      boolean fits = false;
      List<String> wrong = new ArrayList<>();
      for (String file : files) {
        List<String> found = schemas.faults(file, value);
        fits |= found.isEmpty();
        found.forEach(fault -> wrong.add(file + ": " + fault));
      }
      if (!fits) {
        faults.add(line + " printed " + said.out() + wrong);
      }
      return value;
    } catch (IOException noJson) {
      faults.add(line + " printed no JSON: " + said.out() + said.err());
      return Json.MAPPER.createObjectNode();
    }
  }

  private List<String> files(List<String> words) throws IOException {
    String command = words.getFirst();
    if (words.size() > 1 && schemas.index().containsKey(command + " " + words.get(1))) {
      command += " " + words.get(1);
    }
    typed.add(command);
    return schemas.index().get(command);
  }

  @Test
  void eachCommandPrintsOneValueThatFitsItsSchema() throws IOException {
    types("mosq submit -J patient --hold -m 200M --on alpha -- sleep 600");
    types("mosq submit -a 1-3 -- sh -c", "exit $((MOSEY_TASK / 3))");
    fails("mosq wait alpha.2");
    fails("mosq wait alpha.2.1 alpha.2");
    types("mosq submit --move restart --on alpha,beta -- sleep 600");
    mosey.await("the job to run", () -> mosey.state("alpha.3"), "running"::equals);
    types("mosq submit --dry-run -- true");
    for (String each : "list listall locallist locallistall history share why".split(" ")) {
      types("mosq " + each);
    }
    types("mosq");
    types("mosq status");
    types("mosq status alpha.1");
    types("mosq list --elements alpha.2");
    types("mosq show alpha.1");
    types("mosq show alpha.1-3");
    types("mosq history --sum user,month");
    types("mosq logs alpha.2.1");
    types("mosq why alpha.1");
    types("mosq why alpha.3 beta");
    for (String each :
        "priority_8 top bottom cngpri_7 advance retard release hold run retry".split(" ")) {
      types("mosq " + each.replace('_', ' ') + " alpha.1");
    }
    types("mosq signal CONT alpha.3");
    fails("mosq hold alpha.1 alpha.999");
    fails("mosq show alpha.999");
    for (String each : List.of("mosrun", "mosenv", "mosqueue", "native")) {
      passes(each + " echo {}", 0, "{}\n");
      passes(each + " sh -c exit${IFS}7", 7, "");
    }
    fails("mosrun --on nowhere true");
    fails("mosqueue --on nowhere true");
    fails("native /nonexistent");
    passes("mosq exec alpha.3 -- echo {}", 0, "{}\n");
    types("mosps");
    String there = mosey.json("mosq", "show", "alpha.3").path("host").asText();
    types("migrate alpha.3 " + (there.equals("alpha") ? "beta" : "alpha"));
    types("migrate alpha.3 " + there + " --no-wait");
    types("mosq show alpha.3");
    types("mosq why alpha.3");
    types("moskillall -CONT");
    nodes();
    types("mosq cancel alpha.3");
    types("mosq cancel alpha.1 alpha.3");
    simulator();
    service();
    assertThat(faults).isEmpty();
    assertThat(typed).isEqualTo(new TreeSet<>(schemas.index().keySet()));
  }

  private void nodes() {
    types("mosctl status");
    types("mosctl status alpha -o json");
    for (String each :
        "stay nostay lstay nolstay block noblock bring isolate rejoin expel drain undrain"
            .split(" ")) {
      types("mosctl " + each + " beta");
    }
    types("mosctl stay alpha beta");
    types("mosctl nostay alpha beta");
    types("mosctl setspeed 1.5 alpha");
    types("mosctl backup " + mosey.folder().resolve("backup") + " alpha");
    fails("mosctl adopt /nonexistent alpha");
    fails("mosctl forget beta");
    types("mosctl getload alpha");
    types("mosctl getspeed alpha beta");
    types("mosctl whois");
    types("mosctl localstatus alpha");
    types("mosctl rstatus beta");
    types("bestnode");
    types("bestnode -p 2 -v");
    types("features");
    types("features alpha");
    types("mon");
    types("mon --web");
    types("tune");
    types("tune show");
    types("tune --set differential=0.4");
    fails("tune --set differential=x");
    types("tune measure --from alpha beta");
    types("tune costs");
    types("tune_mosix");
    types("prep_tune");
  }

  private void simulator() {
    types("mosim run bag --tasks 20");
    types("mosim compare bag --tasks 20 --seeds 2");
    types("mosim curve bag --values 0,1 --tasks 20 --seeds 2");
    types("mosim paper opportunity-cost --scenarios 1");
    types("mosim protocol --seeds 2");
    fails("mosim protocol --nodes 1");
  }

  private void service() throws IOException {
    types("moskey show");
    types("moskey show --token");
    fails("moskey token");
    types("mosctl audit");
    fails("moskey invite --seed 10.0.0.5:port");
    JsonNode invitation = types("moskey invite --seed 10.0.0.5:17355");
    types(
        "moskey join --no-start --key-dir " + mosey.folder().resolve("joined"),
        invitation.path("invitation").asText());
    // Stub out ssh, so that the test never contacts a real machine with this name.
    mosey
        .run("sh", "-c", "mkdir off; printf '#!/bin/sh\\nexit 255' >off/ssh; chmod +x off/ssh")
        .ok();
    mosey.environment().merge("PATH", mosey.folder() + "/off:", (path, off) -> off + path);
    fails("moskey add ann@pc1");
    types("moskey rotate");
    types("setcl");
    types("setcl bio --nodes bio1..bio38 --priority 45");
    fails("setcl chem --go");
    types("mosctl cngpri bio 40");
    types("mosctl closegrid bio");
    types("mosctl opengrid");
    types("setcl bio -off");
    types("setpe");
    types("mosconf");
    types("mos_checkconf");
    fails("mos_checkconf /nonexistent");
    fails("mos_checkconf --nonsense");
    types("mosixd status");
    types("mosixd start");
    types("qmd start --name beta");
    types("remoted start --name beta");
    types("mosctl restart beta");
    mosey.await(
        "beta to be back",
        () -> mosey.json("mosctl", "status", "beta").at("/items/0/state").asText(),
        "up"::equals);
    types("mosixd restart beta");
    String url = mosey.json("mosctl", "status", "beta").at("/items/0/http").asText();
    types("mosq submit --hold --node " + url + " -- true");
    fails("mosctl retire beta --deadline 0s");
    types("mosctl shutdown beta");
    types("mosixd stop alpha");
  }
}
