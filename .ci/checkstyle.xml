<?xml version="1.0"?>
<!DOCTYPE module PUBLIC "-//Checkstyle//DTD Checkstyle Configuration 1.3//EN" "https://checkstyle.org/dtds/configuration_1_3.dtd">
<module name="Checker">
  <property name="charset" value="UTF-8"/>

  <module name="LineLength">
    <property name="fileExtensions" value="java"/>
    <property name="max" value="100"/>
    <property name="ignorePattern" value="^import |://"/>
  </module>

  <!-- Relies on the formatter's indentation, because an XPath query is much slower. -->
  <module name="RegexpMultiline">
    <property name="fileExtensions" value="java"/>
    <property name="format" value="^( ++)case [A-Z][\w.&lt;&gt;?\[\]]*+( \w|\().*+\n(\1[ }/].*+\n|\n)*+\1default\b"/>
    <property name="message" value="A default case hides types that are added later: list the types, or write `case Object other`."/>
  </module>

  <!-- The brackets keep this file from matching its own pattern. -->
  <module name="RegexpSingleline">
    <property name="format" value="\b([T]ODO|[F]IXME|[X]XX)\b"/>
    <property name="message" value="Unfinished work: finish it or document the limit."/>
  </module>
  <module name="RegexpSingleline">
    <property name="format" value="/(?&lt;![\w.*})\]$$/-]/)((work|workspace|builds|root|Users)/|usr/lib/jvm/\w|home/(?!(ann|alice|bob|me|you|user|mosey)\b)\w+/)"/>
    <property name="message" value="Machine-specific path."/>
  </module>
  <module name="RegexpSingleline">
    <property name="format" value="\b((repo\d?|registry|proxy|artifactory|nexus|mirrors?|pypi|packages|files|static|deb)\.(?!example)([a-z0-9-]+\.)*(com|org|net|io|internal|lan)(?![\w.(])|(pypi\.org|(crates|ghcr|quay|docker)\.io)\b)"/>
    <property name="message" value="Host name of a package registry: leave it to the local settings."/>
  </module>

  <module name="SuppressionSingleFilter">
    <property name="checks" value="MissingJavadoc"/>
    <property name="files" value="/src/test/"/>
  </module>
  <!-- Methods need Javadoc only in the modules that other modules use as an API. -->
  <module name="SuppressionSingleFilter">
    <property name="checks" value="MissingJavadocMethod"/>
    <property name="files" value="^(?!.*/(protocol|node/policy)/src/main/)"/>
  </module>

  <module name="TreeWalker">
    <module name="NeedBraces"/>
    <module name="IllegalToken">
      <property name="tokens" value="MODULE_IMPORT"/>
    </module>
    <module name="MethodLength">
      <property name="max" value="70"/>
    </module>
    <module name="MissingJavadocType">
      <property name="scope" value="protected"/>
    </module>
    <module name="MissingJavadocMethod">
      <property name="scope" value="protected"/>
      <property name="tokens" value="METHOD_DEF, CTOR_DEF, ANNOTATION_FIELD_DEF"/>
    </module>

    <module name="RegexpSinglelineJava">
      <property name="id" value="sleep"/>
      <property name="format" value="^[^&quot;]*\b(Thread|[A-Z]+S)(\.|::)sleep\b"/>
      <property name="ignoreComments" value="true"/>
      <property name="message" value="Unexplained sleep: await a condition, or add `// sleeps because ...` above."/>
    </module>
    <module name="SuppressWithNearbyCommentFilter">
      <property name="commentFormat" value="sleeps because "/>
      <property name="idFormat" value="sleep"/>
      <property name="influenceFormat" value="3"/>
    </module>
  </module>
</module>
