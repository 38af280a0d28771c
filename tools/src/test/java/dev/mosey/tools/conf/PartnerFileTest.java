package dev.mosey.tools.conf;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.option.Failure;
import org.junit.jupiter.api.Test;

class PartnerFileTest {
  private static PartnerFile read(String text) {
    return new PartnerFile("p").read(text.lines().toList());
  }

  private static String parseRequest(String text) {
    PartnerFile file = read(text);
    assertThat(file.errors()).isEmpty();
    return file.toRequestBody().entries().toString().replace("\"", "");
  }

  @Test
  void importsPriorityAndHostRanges() {
    assertThat(parseRequest("Biology\n45 1 1 1\nmos1 38 1 1 1\nNode07.lab.edu 4 0 1 1\ngpu 1\n"))
        .isEqualTo(
            "{nodes=mos1..mos38,node07..node10,gpu, priority=45, may_go=true, may_come=true}");
    assertThat(parseRequest("Theirs\n\n# rule\n50 1 0 1\n\nx9 2 1 1 0 # two\n"))
        .isEqualTo("{nodes=x9..x10, priority=50, may_go=true, may_come=false}");
  }

  @Test
  void reportsIgnoredSettingsWithLineNumber() {
    assertThat(read("text\n45 1 1 1\nb1 3 1 0 1\nb4 3 1 1 1\n").notes())
        .hasSize(2)
        .first()
        .asString()
        .startsWith("p:2: ignoring CANEXPAND");
    assertThat(read("text\n45 1 1 1\nb1 3 1 0 1\nb4 3\n").notes().getLast())
        .isEqualTo("p:3: ignoring b1: PARTICIPATE is 0");
  }

  @Test
  void reportsEachErrorWithLineNumber() {
    assertThat(read("text\n45 1 2\n10.0.0.5 3\ngpu 3\nb1\nb1 0\nb_é 1\n").errors())
        .extracting(Failure::getMessage)
        .containsExactly(
            "p:2: invalid line: expected PRIORITY CANGO CANTAKE CANEXPAND, e.g. '45 1 1 1'",
            "p:3: '10.0.0.5' is an IP address: expected a node name",
            "p:4: cannot expand 'gpu' to 3 hosts: the name does not end in a number",
            "p:5: invalid line: expected FIRST-HOST COUNT CORE PARTICIPATE PROXIMATE",
            "p:6: invalid line: expected FIRST-HOST COUNT CORE PARTICIPATE PROXIMATE",
            "p:7: invalid node name 'b_é'");
  }

  @Test
  void rejectsFileWithoutRuleOrHosts() {
    assertThat(read("").errors()).extracting(Failure::getMessage).containsExactly("p is empty");
    assertThat(read("only a text\n").errors().getFirst().getMessage())
        .contains("missing second line");
    assertThat(read("text\n45 1 1\n").errors().getFirst().getMessage())
        .contains("lists no participating hosts");
  }
}
