package dev.mosey.protocol.text;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SavedTextTest {
  private static final String TEXT = "Größe 1.txt\n\n日本.txt\nlast";

  private static byte[] bytes(String latin1Text) {
    return latin1Text.getBytes(StandardCharsets.ISO_8859_1);
  }

  @ParameterizedTest
  @CsvSource({
    "UTF-8, false",
    "UTF-8, true",
    "UTF-16LE, true",
    "UTF-16BE, true",
    "UTF-16LE, false",
    "UTF-16BE, false",
    "UTF-32LE, true",
    "UTF-32BE, true"
  })
  void decodesAllUnicodeEncodingsAndLineEndings(String encoding, boolean hasBom) throws NotText {
    for (String lineEnding : List.of("\n", "\r\n", "\r")) {
      for (String trailer : List.of("", lineEnding, lineEnding + "\032", lineEnding + "\0\0")) {
        String content = (hasBom ? "\ufeff" : "") + TEXT.replace("\n", lineEnding) + trailer;
        assertThat(SavedText.lines(content.getBytes(Charset.forName(encoding))))
            .as("%s, BOM %s, %s", encoding, hasBom, trailer.length())
            .containsExactly("Größe 1.txt", "", "日本.txt", "last");
      }
    }
  }

  @Test
  void acceptsMixedLineEndingsAndConcatenatedFiles() throws NotText {
    assertThat(SavedText.lines("a\r\nb\nc\rd\n\ufeffe".getBytes(StandardCharsets.UTF_8)))
        .containsExactly("a", "b", "c", "d", "e");
    assertThat(SavedText.text(bytes(""))).isEmpty();
    assertThat(SavedText.text(new byte[] {(byte) 0xff, (byte) 0xfe})).isEmpty();
  }

  @Test
  void plainPreservesLatin1AndEmbeddedCarriageReturn() throws NotText {
    assertThat(SavedText.plain(bytes("#!/bin/sh\r\ntr -d '\r' <caf\u00e9\n")))
        .isEqualTo(bytes("#!/bin/sh\ntr -d '\r' <caf\u00e9\n"));
    byte[] unixScript = bytes("#!/bin/sh\nls\n");
    assertThat(SavedText.plain(unixScript)).isSameAs(unixScript);
  }

  @Test
  void rejectsLegacyEncodingWithLineNumberAndHint() {
    assertThatThrownBy(() -> SavedText.text(bytes("one\r\ntwo\r\ncaf\u00e9.txt\r\n")))
        .isInstanceOfSatisfying(
            NotText.class,
            e -> {
              assertThat(e.what("names.txt"))
                  .isEqualTo("names.txt:3: 'caf\ufffd.txt' is not valid UTF-8");
              assertThat(e.hint("names.txt", null))
                  .endsWith("iconv -f WINDOWS-1252 -t UTF-8 names.txt'");
            });
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "a\0b\0",
        "one\0two\0",
        "a\nb\0c",
        "\0\0x",
        "\u00ff\u00feabc",
        "Biology of\0\n45 11\n"
      })
  void rejectsStrayNulBytes(String content) {
    // The output of find -print0 for one-letter names looks like UTF-16.
    assertThatThrownBy(() -> SavedText.text(bytes(content))).isInstanceOf(NotText.class);
  }
}
