package dev.mosey.protocol.wire;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.dataformat.cbor.CBORFactory;
import dev.mosey.protocol.api.FeaturesView;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.LinkView;
import dev.mosey.protocol.api.MigrateResult;
import dev.mosey.protocol.api.MoveView;
import dev.mosey.protocol.api.NodeView;
import dev.mosey.protocol.api.PartnerView;
import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.api.ProgramFault;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.api.SumView;
import dev.mosey.protocol.api.TuneView;
import dev.mosey.protocol.api.WhyView;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Checks compatibility with the first release's wire and HTTP formats, which the golden files
 * record. Never regenerate a file: give a changed format a new version and keep reading the old
 * one. {@code -Dmosey.golden.write=true} creates missing files for new formats.
 */
class GoldenTest {
  private static final ObjectMapper CBOR = Json.mapper(new CBORFactory());

  /** A sample value and the name of the golden file to compare it with. */
  record Sample(String name, Class<?> type, Object value) {
    @Override
    public String toString() {
      return name;
    }
  }

  static Stream<Sample> samples() {
    List<Sample> samples = new ArrayList<>();
    for (WireMessage message : GoldenSamples.all(WireMessage.class)) {
      String name = "wire/" + WireMessage.nameOf(message).replace('/', '-');
      samples.add(new Sample(name, WireMessage.class, message));
    }
    samples.add(
        new Sample(
            "wire/order-time-limit",
            Orders.Order.class,
            GoldenSamples.of(Orders.Order.TimeLimit.class)));
    for (Class<?> type :
        List.of(Offer.class, OfferAnswer.class, Report.Guest.class, Orders.Order.Moved.class)) {
      samples.add(new Sample("wire/direct-" + type.getSimpleName(), type, GoldenSamples.of(type)));
    }
    for (Class<?> view :
        List.of(
            JobView.class,
            NodeView.class,
            MoveView.class,
            TuneView.class,
            WhyView.class,
            LinkView.class,
            PartnerView.class,
            FeaturesView.class,
            SumView.class,
            MigrateResult.class,
            Problem.class,
            ProgramFault.class,
            SubmitRequest.class)) {
      samples.add(new Sample("api/" + view.getSimpleName(), view, GoldenSamples.of(view)));
    }
    return samples.stream();
  }

  @ParameterizedTest
  @MethodSource("samples")
  void preservesAllFieldsOfFirstRelease(Sample sample) throws IOException {
    JsonNode golden = loadGolden(sample);

    assertThat(findIncompatibilities(golden, Json.MAPPER.readTree(Json.bytes(sample.value())), ""))
        .isEmpty();
    Object decoded = Json.MAPPER.treeToValue(golden, sample.type());
    assertThat(findIncompatibilities(golden, Json.MAPPER.readTree(Json.bytes(decoded)), ""))
        .isEmpty();
  }

  /** Lists the golden values that are missing or changed. Fields and subtypes may only be added. */
  private static List<String> findIncompatibilities(JsonNode golden, JsonNode actual, String path) {
    List<String> problems = new ArrayList<>();
    if (golden.isObject() && actual.isObject()) {
      golden
          .properties()
          .forEach(field ->
              problems.addAll(
                  findIncompatibilities(
                      field.getValue(), actual.path(field.getKey()), path + "/" + field.getKey())));
    } else if (golden.isArray() && actual.isArray()) {
      for (JsonNode element : golden) {
        boolean found = false;
        for (JsonNode candidate : actual) {
          found |= findIncompatibilities(element, candidate, path).isEmpty();
        }
        if (!found) {
          problems.add(path + ": " + element);
        }
      }
    } else if (!golden.equals(actual)) {
      problems.add(path + ": " + golden + " is " + actual);
    }
    return problems;
  }

  @ParameterizedTest
  @MethodSource("samples")
  void roundTripsThroughCbor(Sample sample) throws IOException {
    Object decoded = CBOR.readValue(CBOR.writeValueAsBytes(sample.value()), sample.type());

    assertThat(decoded).usingRecursiveComparison().isEqualTo(sample.value());
  }

  @ParameterizedTest
  @MethodSource("samples")
  void ignoresUnknownFields(Sample sample) throws IOException {
    ObjectNode extendedJson = (ObjectNode) loadGolden(sample).deepCopy();
    extendedJson.put("said_by_a_newer_version", 1);

    Object decoded = Json.MAPPER.treeToValue(extendedJson, sample.type());

    assertThat(
            findIncompatibilities(
                loadGolden(sample), Json.MAPPER.readTree(Json.bytes(decoded)), ""))
        .isEmpty();
  }

  @Test
  void everyMessageHasVersionedName() {
    assertThat(GoldenSamples.all(WireMessage.class))
        .hasSize(WireMessage.class.getPermittedSubclasses().length)
        .allSatisfy(message -> assertThat(WireMessage.nameOf(message)).matches("[a-z-]+/\\d+"));
  }

  private static JsonNode loadGolden(Sample sample) throws IOException {
    String resource = "/golden/" + sample.name() + ".json";
    try (InputStream in = GoldenTest.class.getResourceAsStream(resource)) {
      if (in != null) {
        return Json.MAPPER.readTree(in);
      }
    }
    assertThat(Boolean.getBoolean("mosey.golden.write")).as(resource).isTrue();
    Path file = Path.of("src/test/resources" + resource);
    Files.createDirectories(file.getParent());
    Files.writeString(
        file,
        Json.MAPPER.writerWithDefaultPrettyPrinter().writeValueAsString(sample.value()) + "\n");
    return Json.MAPPER.readTree(Json.bytes(sample.value()));
  }
}
