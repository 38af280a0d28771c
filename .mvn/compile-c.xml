<?xml version="1.0" encoding="UTF-8"?>
<!--
  The Ant task with which the poms compile C. It runs the command in its <arg> elements. If that
  fails, Maven's closing message quotes the first error, which would otherwise be far above it.
-->
<antlib>
  <macrodef name="compile-c">
    <element name="command" implicit="true"/>
    <sequential>
      <exec taskname="cc" executable="env" resultproperty="status">
        <redirector outputproperty="output" alwayslog="true"/>
        <!-- A translated compiler would not print the words that are searched for below. -->
        <arg value="LC_ALL=C"/>
        <command/>
      </exec>
      <loadresource property="first.error" quiet="true">
        <propertyresource name="output"/>
        <filterchain>
          <linecontainsregexp>
            <regexp pattern="error: |undefined reference|\bld: (?!warning|.* in function)|^make.*\*\*\*"/>
          </linecontainsregexp>
          <headfilter lines="1"/>
          <striplinebreaks/>
        </filterchain>
      </loadresource>
      <condition property="message" value="${first.error}" else="${output}"><isset property="first.error"/></condition>
      <fail message="cannot build the C programs:${line.separator}${message}"><condition><isfailure code="${status}"/></condition></fail>
    </sequential>
  </macrodef>
</antlib>
