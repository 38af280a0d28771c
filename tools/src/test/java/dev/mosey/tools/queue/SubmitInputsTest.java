package dev.mosey.tools.queue;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.tools.FakeNode;
import dev.mosey.tools.Typist;
import dev.mosey.tools.Typist.Seen;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the input files that {@code mosq submit --in} uploads, and upload errors. */
class SubmitInputsTest {
  @TempDir Path directory;
  private final FakeNode node = new FakeNode();
  private Typist typist;

  @BeforeEach
  void sitDown() throws IOException {
    typist = new Typist(Files.createDirectory(directory.resolve("here"))).at(node);
    Files.createDirectories(directory.resolve("here/data/deep"));
    Files.writeString(directory.resolve("here/data/deep/a"), "one");
    Files.writeString(directory.resolve("there"), "two");
    Files.createSymbolicLink(directory.resolve("here/link"), Path.of("../there"));
    node.on("POST /jobs", 201, "{\"id\":\"alpha.19\"}");
  }

  @AfterEach
  void stop() {
    node.close();
  }

  private static String sha256(byte[] bytes) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError(e);
    }
  }

  private Seen submits() {
    return typist.runs(
        List.of(
            "mosq",
            "submit",
            "--export=none",
            "--in",
            "data/deep/",
            "--in",
            "link",
            "--in",
            directory.resolve("there").toString(),
            "--out",
            "*.csv",
            "--out",
            "plots",
            "--notify",
            "echo ended",
            "true"));
  }

  @Test
  void relativeNamesKeepTheirPathAbsoluteOnesTheirLastPartAndAllIsSentOnce() throws IOException {
    Path here = directory.resolve("here");
    byte[] image;
    try (InputStream packed =
        DirectoryImage.packWithTimes(
            Map.of(
                "data/deep", here.resolve("data/deep"),
                "link", directory.resolve("there"),
                "there", directory.resolve("there")),
            DirectoryImage.Bounds.ANY)) {
      image = packed.readAllBytes();
    }
    String name = sha256(image);
    node.on("PUT /blobs", 201, "{\"sha256\":\"" + name + "\",\"bytes\":" + image.length + "}");
    assertThat(submits()).isEqualTo(new Seen(0, "alpha.19\n", ""));
    assertThat(node.lines()).containsExactly("HEAD /blobs/" + name, "PUT /blobs", "POST /jobs");
    assertThat(node.asked().get(1).body()).isEqualTo(new String(image, StandardCharsets.UTF_8));
    assertThat(node.asked().getLast().body())
        .endsWith(
            ",\"in\":{\"sha256\":\""
                + name
                + "\",\"bytes\":"
                + image.length
                + "},\"out\":[\"*.csv\",\"plots\"],\"notify\":\"echo ended\"}");
    Path to = Files.createDirectory(directory.resolve("to"));
    DirectoryImage.unpack(new ByteArrayInputStream(image), to, DirectoryImage.Bounds.ANY);
    assertThat(to.resolve("data/deep/a")).hasContent("one");
    assertThat(to.resolve("link")).hasContent("two").isRegularFile();

    node.on("HEAD /blobs/" + name, "");
    submits();
    assertThat(node.lines()).endsWith("HEAD /blobs/" + name, "POST /jobs");
  }

  @Test
  void whatTheNodeDoesNotTakeIsSaidAsItSaysIt() {
    node.on("PUT /blobs", 507, "{\"title\":\"the blob store is full\",\"hint\":\"make room\"}");
    assertThat(submits())
        .isEqualTo(new Seen(1, "", "mosq: the blob store is full\nhint: make room\n"));
  }
}
